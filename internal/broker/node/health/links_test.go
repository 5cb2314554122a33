// SPDX-License-Identifier: Apache-2.0

package health

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/wait"
	"gregor/internal/broker/replica"
)

// narrowLeader loses the answers that are larger than a jumbo frame. Those to fetches with a MinBytes have records.
type narrowLeader struct {
	replica.Source
	narrow *atomic.Bool
}

func (l narrowLeader) Fetch(ctx context.Context, q *replica.FetchRequest) (*replica.FetchAnswer, error) {
	const bytesPerPartition, jumboFrame = 37, 9000
	if l.narrow.Load() && q.MinBytes+len(q.Partitions)*bytesPerPartition > jumboFrame {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return &replica.FetchAnswer{}, wait.Sleep(ctx, q.MaxWait)
}

func (narrowLeader) Close() {}

func TestLeaderWhoseLargePacketsVanishIsUnreachable(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var narrow atomic.Bool
		r := newRig(t)
		r.cfg.Source = func(int32, int) replica.Source { return narrowLeader{narrow: &narrow} }
		fetch := func(ctx context.Context, lane, bytes int) {
			for source := r.Source(2, lane); ctx.Err() == nil; {
				_, _ = source.Fetch(ctx, &replica.FetchRequest{MaxWait: 300 * ms, MinBytes: bytes})
			}
		}
		expect := func(when string, d time.Duration, want int) {
			if got := r.after(d).Vitals.Conditions; len(got) != want {
				t.Errorf("%s the conditions are %v, want %d", when, got, want)
			}
		}

		busy, moved := context.WithCancel(t.Context())
		go fetch(busy, 0, 1<<20)
		go fetch(t.Context(), 1, 0)
		expect("while the link works", time.Minute, 0)
		narrow.Store(true)
		expect("while only the idle fetcher gets answers", 8*time.Second, 1)
		moved()
		go fetch(t.Context(), 0, 0)
		expect("after the busy partitions have moved", time.Minute, 1)
		narrow.Store(false)
		expect("after the repair", 6*time.Second, 0)
	})
}
