// SPDX-License-Identifier: Apache-2.0

package delivery

import (
	"fmt"
	"testing"
	"time"

	"gregor/internal/broker/replica"
	"gregor/internal/broker/replica/inflight"
	"gregor/internal/broker/storage"
	"gregor/internal/protocol/batch"
)

// The log has a gap and an empty batch, as compaction leaves them, and a batch that cannot be
// decompressed.
func TestScanCompactedLog(t *testing.T) {
	var log []byte
	for _, x := range []struct{ first, last, records int64 }{{5, 7, 2}, {8, 9, 0}, {1 << 40, 1 << 40, 1}} {
		b := batch.NewBuilder(batch.Gzip)
		b.SetBaseOffset(x.first)
		for range x.records {
			b.Append(0, nil, nil)
		}
		b.SetLastOffset(x.last)
		v, err := b.Bytes()
		if err != nil {
			t.Fatal(err)
		}
		log = append(log, v...)
	}
	clear(log[len(log)-20:])
	for _, schedule := range []bool{false, true} {
		var s scanner
		releases := 0
		slice := storage.Slice{Bytes: log, N: len(log), Release: func() { releases++ }}
		if err := s.scan(replica.Read{Slice: slice}, 0, 10, schedule); err != nil {
			t.Fatal(err)
		}
		claim := inflight.Claim{Records: 10}
		inflight.Load(time.Now(), inflight.Rules{DeliveryLimit: 2, MaxLocks: 10}, 0, nil).Acquire(time.Now(), &claim, s.spans)
		var f Fetched
		f.keep(slice, s.batches, claim.Deliveries)
		parts := len(f.Batches)
		f.Release()
		if got := fmt.Sprint(claim.Deliveries); got != "[{5 7 1} {1099511627776 1099511627776 1}]" || parts != 2 || releases != 1 {
			t.Errorf("schedule %v: %s in %d parts, %d releases", schedule, got, parts, releases)
		}
	}
}
