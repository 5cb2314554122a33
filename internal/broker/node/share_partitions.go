// SPDX-License-Identifier: Apache-2.0

package node

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/api"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/node/metrics"
	"gregor/internal/broker/replica"
	"gregor/internal/broker/replica/deadletter"
	"gregor/internal/broker/replica/delivery"
	"gregor/internal/config"
	"gregor/internal/protocol/wire/peer"
)

// deadLetterLevel is the level of share.version that brings dead letters (KIP-1191).
const deadLetterLevel = 2

// sharePartitions serves share groups at the partitions that this node leads.
type sharePartitions struct {
	service *delivery.Service
	// peers carry only dead letters, so that a slow topic does not delay other requests of brokers.
	peers *peer.Pool
}

func (s *sharePartitions) close() {
	if s.service != nil {
		s.service.Close()
		s.peers.Close()
	}
}

// startSharePartitions returns the routes of ShareFetch and ShareAcknowledge.
func (n *Node) startSharePartitions(here hosted) []api.Route {
	b, peers := n.live.Broker(), n.newPeers()
	service := delivery.New(delivery.Config{
		Find: func(id delivery.PartitionID) (*replica.Partition, error) {
			if p := n.table.ByID(id.Topic, id.Index); p != nil {
				return p, nil
			}
			return nil, here.absent(n.Image().TopicByID(id.Topic), id.Index, kerr.UnknownTopicID)
		},
		StillLeads: func(log *replica.Partition) bool {
			// Without another replica there can be no other leader.
			p := n.Image().Partition(log.Topic(), log.Index())
			return p != nil && len(p.Replicas) < 2 || n.inService()
		},
		DeadLetters: &deadletter.Writer{
			Settings: n.live.Broker, Image: n.Image, Controller: n.controllerClient.Do, Table: n.table, Peers: peers, Now: n.cfg.Now,
			MaxBatch: func(topic string) int { return n.topicConfig(n.Image(), topic).MaxMessageBytes },
		},
		Settings: n.groupDelivery, Store: n.shareState, MaxSessions: b.Delivery.MaxSessions, Now: n.cfg.Now, Logger: n.logs.Logger(logReplica),
	})
	n.sharePartitions = sharePartitions{service, peers}
	n.registry.MustRegister(metrics.NewSharePartitions(service.Stats, func() int { return n.live.Broker().MetricPartitionLimit }))
	return (&api.ShareFetch{
		Delivery: service, Partitions: here, Enabled: func() bool { return n.Image().Feature(shareVersion) > 0 },
		MaxBytes: b.Fetch.MaxBytes, Memory: n.memory, Quotas: &n.quotas.clients, Metrics: n.metrics, Errors: n.metrics.Errors,
	}).Routes()
}

// groupDelivery returns the present settings of a share group.
func (n *Node) groupDelivery(group string) config.GroupDelivery {
	img := n.Image()
	g := n.live.Broker().Delivery.Of(img.Settings(meta.GroupResource, group).Get)
	if img.Feature(shareVersion) < deadLetterLevel {
		g.DeadLetterTopic = ""
	}
	return g
}
