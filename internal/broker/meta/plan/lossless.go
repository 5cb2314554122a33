// SPDX-License-Identifier: Apache-2.0

package plan

import "gregor/internal/broker/meta"

// noteLossesWithoutElection is for the only broker of a cluster. It goes on leading its single replicas whatever they have
// lost, so no unclean election clears Partition.Lossless.
func (s *partitionChange) noteLossesWithoutElection(broker int32) (records []meta.Record) {
	for t, index := range s.img.Hosted(broker) {
		next := *t.Partition(index)
		if loss := s.loss(t, index, broker); !next.Lossless || len(next.Replicas) > 1 || loss == LostNothing || loss == LostUnflushed {
			continue
		}
		next.Lossless = false
		next.PartitionEpoch++
		records = append(records, meta.PartitionRecord{Topic: t.ID, Index: index, Partition: next})
	}
	return records
}
