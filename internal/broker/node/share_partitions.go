// SPDX-License-Identifier: Apache-2.0

package node

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/controllerapi"
	"gregor/internal/broker/coord/share/persister"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/node/hosted"
	"gregor/internal/broker/node/metrics"
	"gregor/internal/broker/replica"
	"gregor/internal/broker/replica/deadletter"
	"gregor/internal/broker/replica/delivery"
	"gregor/internal/config"
)

// deadLetterLevel is the level of share.version that brings dead letters (KIP-1191).
const deadLetterLevel = 2

// startSharePartitions starts the delivery to share groups.
func (h *replicaHost) startSharePartitions(client *controllerapi.Client, store *persister.Client) {
	b := h.live.Broker()
	here := hosted.Partitions{Table: h.table, Image: h.image}
	h.deadLetterPeers = h.connector.NewPool()
	h.delivery = delivery.New(delivery.Config{
		Find: func(id delivery.PartitionID) (*replica.Partition, error) {
			if p := h.table.ByID(id.Topic, id.Index); p != nil && !p.Unavailable() {
				return p, nil
			}
			return nil, here.Absent(h.image.Load().TopicByID(id.Topic), id.Index, kerr.UnknownTopicID)
		},
		StillLeads: func(log *replica.Partition) bool {
			// Without another replica there can be no other leader.
			p := h.image.Load().Partition(log.Topic(), log.Index())
			return (p != nil && len(p.Replicas) < 2) || h.inService()
		},
		DeadLetters: &deadletter.Writer{
			Settings: h.live.Broker, Image: h.image.Load, Controller: client.Do, Table: h.table, Peers: h.deadLetterPeers, Now: h.stamp,
			MaxBatch: func(topic string) int { return h.topicConfig(h.image.Load(), topic).MaxMessageBytes },
		},
		Settings: h.groupDelivery, Store: store, MaxSessions: b.Delivery.MaxSessions, Now: h.now, Clock: h.clock,
		Logger: h.logs.Logger(logReplica),
	})
	h.registry.MustRegister(metrics.NewSharePartitions(h.delivery.Stats, func() int { return h.live.Broker().MetricPartitionLimit }))
}

func (h *replicaHost) stopSharePartitions() {
	if h.delivery != nil {
		h.delivery.Close()
		h.deadLetterPeers.Close()
	}
}

// groupDelivery returns the present settings of a share group.
func (h *replicaHost) groupDelivery(group string) config.GroupDelivery {
	img := h.image.Load()
	g := h.live.Broker().Delivery.Of(img.Settings(meta.GroupResource, group).Get)
	if img.Feature(shareVersion) < deadLetterLevel {
		g.DeadLetterTopic = ""
	}
	return g
}
