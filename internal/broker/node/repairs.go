// SPDX-License-Identifier: Apache-2.0

package node

import (
	"gregor/internal/broker/node/metrics"
	"gregor/internal/broker/replica"
	"gregor/internal/config"
)

// beginRepairs starts the repair of damaged logs, with log messages and metrics for it.
func (h *replicaHost) beginRepairs() {
	log := h.logs.Logger(logReplica)
	h.table.TellRepairs(replica.RepairEvents{
		Repaired: func(topic string, partition int32, first, next int64) {
			log.Info("damaged records were replaced with those of another replica", "topic", topic, "partition", partition, "first_offset", first, "last_offset", next-1)
		},
		Lost: func(topic string, partition int32, first, next int64) {
			log.Error("records are lost: their files are missing or corrupt on every replica, and readers skip them", "topic", topic, "partition", partition, "first_offset", first, "last_offset", next-1)
		},
		Waits: func(topic string, partition int32, first, next int64, brokers []int32) {
			if len(brokers) == 0 {
				log.Error("records are damaged on every replica: the coordinator of their partition loads without them", "topic", topic, "partition", partition, "first_offset", first, "last_offset", next-1)
				return
			}
			log.Warn("damaged records wait for a replica that may have them", "topic", topic, "partition", partition,
				"first_offset", first, "last_offset", next-1, "brokers", brokers)
		},
		Failed: func(topic string, partition int32, err error) {
			log.Warn("damaged or missing records cannot be replaced; retrying", "topic", topic, "partition", partition, "error", err)
		},
		LacksSpace: func(topic string, partition int32, bytes int64) {
			log.Warn("the repair of damaged or missing records waits for disk space", "topic", topic, "partition", partition, "bytes_to_free", bytes)
		},
		GapFound: func(topic string, partition int32, first, next int64) {
			log.Warn("this replica lacks records, and asks the others for them", "topic", topic, "partition", partition,
				"first_offset", first, "last_offset", next-1)
		},
		GapsSettled: func(topic string, partition int32, added int64, shared bool) {
			if shared {
				log.Warn("offsets are missing on every replica, and readers step over them", "topic", topic, "partition", partition)
			}
			if added > 0 {
				log.Info("missing records were copied from other replicas", "topic", topic, "partition", partition, "offsets", added)
			}
		},
		Required: config.IsInternal,
	})
	h.registry.MustRegister(metrics.NewDamage(func(yield func(metrics.Damage) bool) { metrics.Damages(h.table, yield) }))
}
