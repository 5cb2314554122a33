// SPDX-License-Identifier: Apache-2.0

package kafkameta

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/meta/plan"
)

// newestMetadataVersion is the level of Kafka 4.4.
const newestMetadataVersion = 33

// Target is what the Image needs beyond Kafka's metadata.
type Target struct {
	Cluster string
	// Created is the time of the founding, in milliseconds since 1970.
	Created  int64
	Features []meta.FeatureRange
	TokenKey meta.Secret
	// MinISR becomes min.insync.replicas of the cluster, unless Kafka has a value for all brokers.
	MinISR string
}

// Translation is the metadata of a stopped cluster of Gregor that continues a Kafka cluster.
type Translation struct {
	// Image is nil if there is a refusal.
	Image *meta.Image
	// Refusals are what Gregor cannot continue, and Notes what it ignores or changes.
	Refusals []error
	Notes    []string

	loader *meta.Loader
}

// Translate makes the Image. All brokers are fenced, and no partition has a leader.
func (c *Cluster) Translate(to Target) *Translation {
	t := &Translation{loader: meta.NewLoader(0)}
	if c.isMigrating {
		t.refusef("the migration from ZooKeeper to KRaft is unfinished: finish it or revert it in Kafka")
	}
	if level := c.features[meta.MetadataVersion]; level > newestMetadataVersion {
		t.refusef("the cluster has %s %d, which is newer than that of Kafka 4.4", meta.MetadataVersion, level)
	}

	t.add(meta.ClusterRecord{ID: to.Cluster, Created: to.Created})
	for _, f := range to.Features {
		t.add(meta.FeatureRecord{Name: f.Name, Level: f.Max})
	}
	t.add(meta.ProducerIDsRecord{Broker: -1, Epoch: -1, Next: c.nextProducerID})
	for _, b := range c.Brokers {
		dirs := slices.SortedFunc(slices.Values(b.Dirs), func(x, y meta.UUID) int { return slices.Compare(x[:], y[:]) })
		t.add(meta.BrokerRecord{Broker: meta.Broker{
			ID: b.ID, Epoch: 1, Endpoints: b.Endpoints, Rack: b.Rack, Dirs: dirs, Features: to.Features, Fenced: true,
		}})
	}

	t.addTopics(c)
	t.addSettings(c, to.MinISR)
	t.addAccess(c, to.TokenKey)
	slices.Sort(t.Notes)
	if t.Refusals == nil {
		t.Image = t.loader.Image()
	}
	return t
}

// maxRefusals keeps the message readable when every partition of a cluster has the same fault.
const maxRefusals = 50

func (t *Translation) refusef(format string, args ...any) {
	if len(t.Refusals) < maxRefusals {
		t.Refusals = append(t.Refusals, fmt.Errorf(format, args...))
	}
}

func (t *Translation) notef(format string, args ...any) {
	t.Notes = append(t.Notes, fmt.Sprintf(format, args...))
}

// add also decodes the record, because a snapshot with a record that cannot be read would stop every node.
func (t *Translation) add(r meta.Record) {
	_, _, err := meta.DecodeRecord(meta.AppendRecord(nil, r))
	if err == nil {
		err = t.loader.Add(r)
	}
	if err != nil {
		t.refusef("the metadata is invalid: %w", err)
	}
}

func (t *Translation) addTopics(c *Cluster) {
	for _, id := range c.deleted {
		t.add(meta.TombstoneRecord{ID: id})
	}

	byName := func(a, b meta.UUID) int { return cmp.Compare(c.topics[a].name, c.topics[b].name) }
	for _, id := range slices.SortedFunc(maps.Keys(c.topics), byName) {
		topic := c.topics[id]
		if err := plan.CheckName(topic.name); err != nil || len(topic.partitions) == 0 {
			t.refusef("the topic %.250q has an invalid name or no partitions", topic.name)
			continue
		}

		t.add(meta.TopicRecord{Name: topic.name, ID: id})
		for _, index := range slices.Sorted(maps.Keys(topic.partitions)) {
			p, err := withoutLeader(topic.partitions[index].Partition)
			if err != nil {
				t.refusef("%s-%d cannot be continued: %w", topic.name, index, err)
			}
			t.add(meta.PartitionRecord{Topic: id, Index: index, Partition: p})
		}
	}
}

// maxReplicas bounds the comparisons between the lists of a partition.
const maxReplicas = 1024

// withoutLeader returns a partition that waits for its first leader.
//
// The candidates are the replicas that had all committed records. Kafka does not flush, so a power cut may have
// shortened any of them. Several candidates therefore become the last known ELR, of which the controller elects
// the one with the best log (plan/longest_log.go).
func withoutLeader(old meta.Partition) (meta.Partition, error) {
	p := meta.Partition{
		Replicas: old.Replicas, Dirs: old.Dirs, Leader: meta.NoLeader,
		LeaderEpoch: old.LeaderEpoch + 1, PartitionEpoch: old.PartitionEpoch + 1,
	}
	if len(p.Dirs) != len(p.Replicas) {
		p.Dirs = make([]meta.UUID, len(p.Replicas))
	}
	switch distinct := slices.Compact(slices.Sorted(slices.Values(p.Replicas))); {
	case len(distinct) != len(p.Replicas) || len(distinct) > maxReplicas || (len(distinct) > 0 && distinct[0] < 0):
		return p, errors.New("its list of replicas is invalid")
	case min(p.LeaderEpoch, p.PartitionEpoch) < 0 || max(p.LeaderEpoch, p.PartitionEpoch) > math.MaxInt32/2:
		return p, errors.New("its epochs are out of range")
	}

	replicasIn := func(lists ...[]int32) (found []int32) {
		listed := slices.Concat(lists...)
		for _, id := range p.Replicas {
			if slices.Contains(listed, id) {
				found = append(found, id)
			}
		}
		return found
	}
	p.Adding, p.Removing = replicasIn(old.Adding), replicasIn(old.Removing)

	p.LastELR = replicasIn(old.ISR, old.ELR)
	switch len(p.LastELR) {
	case 0:
		p.LastELR = replicasIn(old.LastELR)
	case 1:
		p.ELR = slices.Clone(p.LastELR)
	}
	return p, nil
}

func (t *Translation) addAccess(c *Cluster, tokenKey meta.Secret) {
	for _, a := range c.acls {
		t.add(meta.ACLRecord{ACL: a})
	}
	for user, credential := range c.scram {
		t.add(meta.ScramRecord{ScramUser: user, Scram: credential})
	}
	for key, value := range c.quotas {
		t.add(meta.QuotaRecord{QuotaEntity: key.entity, Key: key.name, Value: &value})
	}

	if len(c.tokens) > 0 && len(tokenKey) == 0 {
		t.refusef("the cluster has delegation tokens, and this node lacks delegation.token.secret.key")
	}
	for _, token := range c.tokens {
		token.Digest = meta.TokenDigest(meta.TokenHMAC(tokenKey, token.ID))
		t.add(meta.TokenRecord{Token: token})
	}
}
