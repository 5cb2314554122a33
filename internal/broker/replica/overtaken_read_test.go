// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"sync"
	"testing"
	"testing/synctest"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/storage"
	"gregor/internal/testing/assert"
)

func TestAReadThatATruncationOvertakesReturnsNothingUncommitted(t *testing.T) {
	t.Parallel()
	for name, isolation := range map[string]Isolation{"read_uncommitted": ReadUncommitted, "read_committed": ReadCommitted} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				c, _ := staleLeader(t, vfs.NewMem())
				defer c.close()
				p := c.member(2).table.Named("t", 0)

				// Node 2 loses the offsets from 10 on, and gets other records there that node 1 does not fetch.
				overtake := sync.OnceFunc(func() {
					c.elect(1, 1, 1)
					c.same("t", 10)
					c.elect(1, 2, 2, 1)
					c.eventually("node 2 appends", func() bool {
						_, err := p.Append(records(t, 100, 5), 1, AppendOptions{ExpectedEpoch: NoEpoch})
						return err == nil
					})
				})
				// A read asks this after it has chosen its bound, and before it reads the log.
				p.table.config.RackAware = func() bool { overtake(); return false }

				request := readRequest(10, isolation)
				request.Rack = "a"
				got, err := p.Read(request)
				if got.Slice.Release != nil {
					defer got.Slice.Release()
				}
				if end, hw := p.LogEnd(), p.HighWatermark(); end != 15 || hw != 10 {
					t.Fatalf("the log ends at %d with the high watermark %d, want 15 and 10", end, hw)
				}
				if err != nil || got.Slice.N != 0 || got.HighWatermark != 10 {
					t.Errorf("got %d bytes, the high watermark %d and error %v; want no bytes and 10", got.Slice.N, got.HighWatermark, err)
				}
			})
		})
	}
}

// storeWithAGap has no records below offset 10, and one batch from there on.
type storeWithAGap struct{ Remote }

func (storeWithAGap) Read(u Uploaded, _ ReadRequest, _, _ int64) (Read, error) {
	if u.Pointer.End == 10 {
		return Read{Slice: storage.Slice{Next: 10}}, nil
	}
	return Read{Slice: storage.Slice{N: 100, First: 10, Next: 20}}, nil
}

func TestAReadAcrossAnUploadedGapThatLocalRetentionOvertakesIsInRange(t *testing.T) {
	t.Parallel()
	w := begin(t, vfs.NewMem(), 1)
	defer w.stop()
	p := w.topic(1, "t", 1, nil)[0]
	log := p.Log()
	assert.NoError(t, log.RestartAt(10, nil))
	copyBatch(t, log, 10, 0)
	copyBatch(t, log, 20, 0)
	log.SetHighWatermark(30)
	p.hw.Store(30)
	p.lso.Store(30)
	p.pointer.Store(&meta.Pointer{Mode: meta.ModeTiered, End: 10})
	p.table.config.Remote = storeWithAGap{}

	// A read asks this after it has passed the gap, and before it reads the log.
	p.table.config.RackAware = func() bool {
		p.pointer.Store(&meta.Pointer{Mode: meta.ModeTiered, End: 20})
		assert.NoError(t, log.IncrementStart(20))
		return false
	}
	request := readRequest(5, ReadUncommitted)
	request.Rack = "a"
	got, err := p.Read(request)
	assert.NoError(t, err)
	assert.Equal(t, "the first offset", got.Slice.First, 10)
}
