// SPDX-License-Identifier: Apache-2.0

// Package kafkameta reads the metadata of an Apache Kafka cluster, from its KRaft log or from
// ZooKeeper, and translates it into an Image. It changes nothing.
//
// Both readers fill a Cluster, which has Kafka's state as it is. Whatever they do not understand is an
// error, because a record that is skipped may be an ACL or a change of a partition. Time and memory grow
// in proportion to the input.
package kafkameta

import (
	"gregor/internal/broker/meta"
)

// Cluster is the metadata of a Kafka cluster as one node knows it.
type Cluster struct {
	// ID is known only from ZooKeeper.
	ID string
	// Epoch and End tell how new the metadata is: the greater pair is the newer. End is 0 for an empty log.
	Epoch int32
	End   int64
	// Written is the time of the last batch of a metadata log, in milliseconds since 1970, or 0.
	Written int64
	// Voters are those of a dynamic quorum, or nil.
	Voters map[int32][]meta.Endpoint
	// Controllers and Brokers have the registrations. With ZooKeeper, a broker is known only by its replicas.
	Controllers map[int32][]meta.Endpoint
	Brokers     map[int32]*meta.Broker

	topics   map[meta.UUID]*topic
	deleted  []meta.UUID
	settings map[meta.Resource]map[string]string
	features map[string]int16
	acls     map[meta.UUID]meta.ACL
	scram    map[meta.ScramUser]meta.Scram
	tokens   map[string]meta.Token
	quotas   map[quotaKey]float64

	nextProducerID int64
	// isMigrating is set during a migration from ZooKeeper to KRaft.
	isMigrating bool
}

type topic struct {
	name       string
	partitions map[int32]*partition
	// eligibleClearedAt is the number of the last record that has cleared the ELRs of this topic.
	eligibleClearedAt int64
}

type partition struct {
	meta.Partition
	// changedAt is the number of the last record that has changed the partition.
	changedAt int64
}

type quotaKey struct {
	entity meta.QuotaEntity
	name   string
}

func newCluster() *Cluster {
	return &Cluster{
		Controllers: map[int32][]meta.Endpoint{}, Brokers: map[int32]*meta.Broker{}, topics: map[meta.UUID]*topic{},
		settings: map[meta.Resource]map[string]string{}, features: map[string]int16{}, acls: map[meta.UUID]meta.ACL{},
		scram: map[meta.ScramUser]meta.Scram{}, tokens: map[string]meta.Token{}, quotas: map[quotaKey]float64{},
	}
}

// set removes the setting if value is nil.
func (c *Cluster) set(r meta.Resource, key string, value *string) {
	if value == nil {
		delete(c.settings[r], key)
		return
	}
	if c.settings[r] == nil {
		c.settings[r] = map[string]string{}
	}
	c.settings[r][key] = *value
}

// HasClusterDefault tells whether a dynamic setting is stored for all brokers.
func (c *Cluster) HasClusterDefault(key string) bool {
	_, found := c.settings[meta.Resource{Type: meta.BrokerResource}][key]
	return found
}

// IsBeforeKafka4 tells whether the cluster has ZooKeeper, or the metadata version of a release before 4.0.
func (c *Cluster) IsBeforeKafka4() bool {
	const firstOfKafka4 = 22
	return c.features[meta.MetadataVersion] < firstOfKafka4
}
