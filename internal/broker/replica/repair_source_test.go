// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
)

// Broker 1 has led with an uncommitted record at offset 2. Its successor, broker 2, then has a damaged batch at the change
// of the epoch, and no file that tells where the epoch begins. Broker 3, if there is one, has followed broker 2.
func TestRepairTakesOnlyProvenBatches(t *testing.T) {
	t.Parallel()
	const magic, content = 16, 64
	for _, x := range []struct {
		name         string
		brokers, end int
		offset, at   int64
		lost         bool
		restarts     bool
	}{
		{"the first batch of the epoch", 2, 4, 2, content, true, false},
		{"its header", 2, 4, 2, magic, true, false},
		{"its header, with a third replica", 3, 4, 2, magic, false, false},
		{"it ends the log", 2, 3, 2, content, true, false},
		{"its header, and it ends the log", 2, 3, 2, magic, true, false},
		{"the same after another restart", 2, 3, 2, magic, true, true},
		{"the same with a third replica", 3, 3, 2, magic, false, false},
		{"the last batch before the epoch", 2, 4, 1, content, false, false},
		{"that batch's header, with a third replica", 3, 4, 1, magic, false, false},
	} {
		t.Run(x.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCluster(t, x.brokers)
				defer c.close()
				former, disk := c.member(1).fs, c.member(2).fs
				c.replaceDivergedLeader(x.end)
				c.member(2).stop(true) // Now only the checkpoint has the epochs.
				c.start(2, disk).stop(false)
				if err := vfs.WriteFileAtomic(disk, "/d2/t-0/leader-epoch-checkpoint", []byte("damaged")); err != nil {
					t.Fatal(err)
				}
				flip(t, disk, "/d2/t-0/00000000000000000000.log", x.offset*int64(len(records(t, 100, 1)))+x.at)

				if x.restarts {
					restarted := c.start(2, disk)
					time.Sleep(time.Second)
					restarted.stop(true)
				}

				c.link(2, 3, false) // The former leader answers first.
				c.start(2, disk)
				c.startPaused(1, former)
				time.Sleep(200 * time.Millisecond)
				c.member(1).paused.Store(false)
				c.link(2, 3, true)
				time.Sleep(10 * time.Second)

				var want []string
				for offset := range int64(x.end) {
					if offset != x.offset || !x.lost {
						want = append(want, fmt.Sprint(100+offset))
					}
				}
				c.same("t", int64(x.end))
				p := c.member(2).table.Named("t", 0)
				if got := servedValues(t, p); !slices.Equal(got, want) {
					t.Errorf("the replicas have %v, want %v", got, want)
				}
				if got := p.Damage().Lost; (len(got) > 0) != x.lost {
					t.Errorf("reported as lost: %v, want a loss = %v", got, x.lost)
				}
			})
		})
	}
}

// replaceDivergedLeader commits the values from 100 on up to offset end. Broker 1 is killed with another value at offset 2.
func (c *cluster) replaceDivergedLeader(end int) {
	c.topic(1, "t", 1, nil)
	for offset := range end {
		if offset == 2 {
			former := c.member(1)
			former.isolate()
			if _, err := former.table.Named("t", 0).Append(records(c.t, 666, 1), 1, AppendOptions{ExpectedEpoch: NoEpoch}); err != nil {
				c.t.Fatal(err)
			}
			former.stop(false)
			c.elect(1, 2, c.isr(1)[1:]...)
		}
		if _, err := c.produce(c.member(c.leads(1)), "t", records(c.t, 100+offset, 1)); err != nil {
			c.t.Fatal(err)
		}
	}
}

func servedValues(t *testing.T, p *Partition) (texts []string) {
	t.Helper()
	r := readRequest(0, ReadUncommitted)
	r.AnyReplica = true
	values, err := readVia(p, r)
	if err != nil {
		t.Fatal(err)
	}
	for _, v := range values {
		texts = append(texts, v.text)
	}
	return texts
}
