// SPDX-License-Identifier: Apache-2.0

package node

import (
	"gregor/internal/broker/replica"
)

// fetchConfig is the configuration of replica fetchers.
func (n *Node) fetchConfig() replica.FetchConfig {
	b := n.live.Broker()
	r := b.Replica
	log := n.logs.Logger(logReplica)
	return replica.FetchConfig{
		Source: n.source, Lanes: func() int { return n.live.Broker().Replica.Fetchers }, MaxBytes: r.FetchMaxBytes, MaxTotal: r.FetchMaxTotal,
		MinBytes: r.FetchMinBytes, MaxWait: r.FetchWait, BackOff: r.FetchBackoff,
		Events: replica.FetchEvents{
			Fetched: func(_ string, bytes int) { n.metrics.Followed(bytes) },
			Failed: func(leader int32, err error) {
				addr, _ := n.brokerAddr(leader)
				log.Warn("a leader cannot be fetched from; trying on", "leader", leader, "advertises", addr, "error", err)
			},
			Truncated: func(topic string, partition int32, from, to int64) {
				if to > from {
					log.Info("a log begins anew where its leader's does", "topic", topic, "partition", partition, "end", from, "begins", to)
					return
				}
				log.Info("a log was cut where its leader's differs", "topic", topic, "partition", partition, "records", from-to, "from", to, "to", from-1)
			},
			BadBatch: func(topic string, partition, leader int32, err error) {
				log.Error("a leader sent a damaged batch: it is not appended", "topic", topic, "partition", partition, "leader", leader, "error", err)
			},
		},
	}
}
