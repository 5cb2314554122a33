// SPDX-License-Identifier: Apache-2.0

package link

import (
	"gregor/internal/broker/link/plan"
	"gregor/internal/broker/storage"
)

// openTransactions returns the first offsets of the transactions that are open at the high watermark, by producer id. It returns
// none if it cannot tell: the producers' state includes markers above the high watermark, which an election may remove.
func openTransactions(log *storage.Log, committed int64) map[int64]int64 {
	producers, err := log.Producers()
	if err != nil || log.End() != committed {
		return nil
	}

	open := map[int64]int64{}
	for _, p := range producers {
		if p.TxnStart >= 0 {
			open[p.ProducerID] = p.TxnStart
		}
	}
	return open
}

// sampleTimestamps returns false if the log cannot be read.
func sampleTimestamps(log *storage.Log, probes []int64) (*plan.Timestamps, bool) {
	newest, _, err := log.MaxTimestamp()
	if err != nil {
		return nil, false
	}

	sample := &plan.Timestamps{Newest: newest.Timestamp}
	var next int64
	for _, probe := range probes {
		if next < probe {
			record, found, err := log.OffsetForTimestamp(probe)
			if err != nil {
				return nil, false
			}
			next = plan.NoRecord
			if found {
				next = record.Timestamp
			}
		}
		sample.Next = append(sample.Next, next)
	}
	return sample, true
}
