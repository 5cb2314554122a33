// SPDX-License-Identifier: Apache-2.0

package health

import (
	"context"
	"sync/atomic"
	"syscall"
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

// closedLeader serves the connections that it has, with MinBytes of records, and gets no new one.
type closedLeader struct {
	narrowLeader
	connect func(context.Context) error
}

func (l closedLeader) Fetch(ctx context.Context, q *replica.FetchRequest) (*replica.FetchAnswer, error) {
	if q.SessionEpoch == replica.NoSession {
		return nil, l.connect(ctx)
	}
	return &replica.FetchAnswer{Partitions: []replica.FetchedPartition{{Records: make([]byte, q.MinBytes)}}}, wait.Sleep(ctx, q.MaxWait)
}

func TestLeaderThatServesItsConnectionsIsReachable(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name    string
		connect func(context.Context) error
		bytes   int
	}{
		{"the follower has no descriptor left", func(context.Context) error { return syscall.EMFILE }, 0},
		{"the leader accepts no connection", func(ctx context.Context) error { return wait.Sleep(ctx, time.Hour) }, 20_000},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t)
			r.cfg.Source = func(int32, int) replica.Source { return closedLeader{connect: c.connect} }
			fetch := func(ctx context.Context, lane int) {
				for source := r.Source(2, lane); ctx.Err() == nil; {
					_, _ = source.Fetch(ctx, &replica.FetchRequest{MaxWait: 300 * ms, MinBytes: c.bytes})
				}
			}

			// A fetcher whose partitions move away ends with a failed fetch.
			moving, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			go fetch(moving, 0)
			go fetch(t.Context(), 1)
			if got := r.after(time.Minute).Vitals.Conditions; len(got) > 0 {
				t.Errorf("%s: the conditions are %v, want none", c.name, got)
			}
		})
	}
}
