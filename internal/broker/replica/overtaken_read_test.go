// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"sync"
	"testing"
	"testing/synctest"

	"gregor/internal/base/vfs"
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
