// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage/missing"
)

// places are bytes of a batch.
var places = map[string]int64{"base offset": 6, "length": 10, "leader epoch": 15, "last offset": 25, "records": 64}

const (
	repairBatches = 36
	perSegment    = 10
)

// damagedCluster makes a topic of single records on n nodes. It stops them, lets
// hurt change each disk, and starts them again.
func damagedCluster(
	t *testing.T, n int, clean bool, hurt func(node int32, batch func(i, at int64)), files ...func(node int32, disk vfs.FS),
) *cluster {
	t.Helper()
	c := newCluster(t, n)
	size := int64(len(records(t, 100, 1)))
	c.topic(1, "t", 1, func(x *TopicConfig) {
		x.Log.SegmentBytes = perSegment * size
		x.Log.FileDeleteDelay = -1
	})
	for i := range repairBatches {
		if _, err := c.produce(c.member(1), "t", records(t, 100+i, 1)); err != nil {
			t.Fatal(err)
		}
	}
	c.same("t", repairBatches)
	disks := map[int32]vfs.FS{}
	for _, m := range c.all() {
		disks[m.id] = m.fs
	}
	for id := int32(n); id > 0; id-- {
		c.member(id).stop(clean)
	}
	for id := range int32(n) {
		id++
		hurt(id, func(i, at int64) {
			flip(t, disks[id], fmt.Sprintf("/d%d/t-0/%020d.log", id, i/perSegment*perSegment), i%perSegment*size+at)
		})
	}
	for id := range int32(n) {
		for _, f := range files {
			f(id+1, disks[id+1])
		}
	}
	for id := range int32(n) {
		c.start(id+1, disks[id+1])
	}
	return c
}

// reads waits until each node serves every record but those lost, at any time
// with the right bytes.
func (c *cluster) reads(topic string, lost ...int64) {
	c.t.Helper()
	for _, m := range c.all() {
		p := m.table.Named(topic, 0)
		c.eventually(fmt.Sprintf("all records on node %d", m.id), func() bool {
			r := readRequest(0, ReadUncommitted)
			r.AnyReplica = true
			vs, err := readVia(p, r)
			if err != nil {
				wantCode(c.t, "a read of damage", err, kerr.KafkaStorageError)
			}
			for _, v := range vs {
				if v.text != strconv.Itoa(100+int(v.offset)) || slices.Contains(lost, v.offset) {
					c.t.Fatalf("node %d serves %q at offset %d", m.id, v.text, v.offset)
				}
			}
			return err == nil && len(vs) == repairBatches-len(lost)
		})
	}
}

// TestRepair: each disk has another damaged batch; nothing is lost while one
// replica has it, and the partition goes on by itself.
func TestRepair(t *testing.T) {
	t.Parallel()
	for _, factor := range []int{1, 2, 3} {
		for place, at := range places {
			for segment, first := range map[string]int64{"sealed": 11, "active": 31, "last batch of the active": repairBatches - 3} {
				for _, clean := range []bool{true, false} {
					t.Run(fmt.Sprintf("factor %d, %s, %s segment, clean=%v", factor, place, segment, clean), func(t *testing.T) {
						t.Parallel()
						c := damagedCluster(t, factor, clean, func(node int32, batch func(i, at int64)) { batch(first+int64(node)-1, at) })
						defer c.close()
						var lost []int64
						if factor == 1 {
							lost = []int64{first}
						}
						c.reads("t", lost...)
						c.told(lost)
						c.eventually("all in sync", func() bool { return len(c.isr(1)) == factor })
						if r, err := c.produce(c.member(c.leads(1)), "t", records(t, 1, 1)); err != nil || r.BaseOffset != repairBatches {
							t.Fatalf("a write afterwards: offset %d, %v", r.BaseOffset, err)
						}
						c.same("t", repairBatches+1)
					})
				}
			}
		}
	}
}

// told checks that each node reports its log as repaired, and what was lost.
func (c *cluster) told(lost []int64) {
	c.t.Helper()
	for _, m := range c.all() {
		p := m.table.Named("t", 0)
		var got []int64
		c.eventually("word of the repair", func() bool {
			d := p.Damage()
			got = nil
			for _, r := range d.Lost {
				for o := r.First; o < r.Next; o++ {
					got = append(got, o)
				}
			}
			// Nothing is open between the repairs of two segments either.
			return d.Repaired+len(d.Lost) > 0 && len(d.Open) == 0 && len(got) >= len(lost)
		})
		if !slices.Equal(got, lost) {
			c.t.Errorf("node %d says that %v are lost, not %v", m.id, got, lost)
		}
	}
}

// TestRepairOfTheSameBatch: what is damaged everywhere is lost, and only that;
// followers have what the leader has in its place.
func TestRepairOfTheSameBatch(t *testing.T) {
	t.Parallel()
	c := damagedCluster(t, 3, true, func(node int32, batch func(i, at int64)) {
		batch(15, 64)
		batch(16+int64(node), 64) // next to it
		batch(3, 10)
	})
	defer c.close()
	c.reads("t", 3, 15)
	c.told([]int64{3, 15})
	c.same("t", repairBatches)
	if r, err := c.produce(c.member(c.leads(1)), "t", records(t, 1, 1)); err != nil || r.BaseOffset != repairBatches {
		t.Fatalf("a write afterwards: offset %d, %v", r.BaseOffset, err)
	}
}

// TestRepairWaitsForWhoMayHaveIt: a batch is not lost while a replica is away.
// Everything else goes on.
func TestRepairWaitsForWhoMayHaveIt(t *testing.T) {
	t.Parallel()
	c := damagedCluster(t, 3, true, func(node int32, batch func(i, at int64)) {
		if node != 3 {
			batch(15, 64)
		}
	})
	defer c.close()
	disk := c.member(3).fs
	c.member(3).stop(true)
	c.elect(1, 1, 1, 2)
	p := c.member(1).table.Named("t", 0)
	c.eventually("word of who is waited for", func() bool {
		_, _ = readAll(p, 0, ReadUncommitted)
		d := p.Damage()
		return slices.Equal(d.Brokers, []int32{3}) && slices.Equal(d.Open, []missing.Range{{First: 15, Next: 16}})
	})
	if vs, err := readAll(p, 16, ReadUncommitted); err != nil || len(vs) != repairBatches-16 {
		t.Errorf("behind the damage: %d records, %v", len(vs), err)
	}
	if _, err := c.produce(c.member(1), "t", records(t, 100+repairBatches, 1)); err != nil {
		t.Fatal(err)
	}
	c.start(3, disk)
	for _, m := range c.all() {
		c.eventually("the batch", func() bool {
			r := readRequest(0, ReadUncommitted)
			r.AnyReplica = true
			vs, err := readVia(m.table.Named("t", 0), r)
			return err == nil && len(vs) == repairBatches+1
		})
	}
	c.same("t", repairBatches+1)
}

// TestRepairOfWhatTheScrubberFinds: in a process that goes on, also where nobody
// reads.
func TestRepairOfWhatTheScrubberFinds(t *testing.T) {
	t.Parallel()
	for _, asleep := range []bool{true, false} {
		t.Run(fmt.Sprintf("asleep=%v", asleep), func(t *testing.T) {
			t.Parallel()
			c := damagedCluster(t, 2, true, func(node int32, batch func(i, at int64)) {
				if asleep {
					batch(10+int64(node), 64)
				}
			})
			defer c.close()
			if !asleep {
				c.reads("t") // all is checked now
				size := int64(len(records(t, 100, 1)))
				for _, m := range c.all() {
					flip(t, m.fs, fmt.Sprintf("/d%d/t-0/%020d.log", m.id, 10), int64(m.id)*size+64)
				}
			}
			for _, m := range c.all() {
				m.dir.SetScrubRate(1 << 30)
			}
			c.told(nil)
			c.reads("t")
			c.same("t", repairBatches)
		})
	}
}

// TestRepairOfFiles: what a crash has done to whole files is repaired alike.
func TestRepairOfFiles(t *testing.T) {
	t.Parallel()
	for name, hurt := range map[string]func(fs vfs.FS, segment string) error{
		"gone": func(fs vfs.FS, segment string) error { return fs.Remove(segment) },
		"cut": func(fs vfs.FS, segment string) error {
			f, err := fs.OpenRW(segment)
			if err != nil {
				return err
			}
			return errors.Join(f.Truncate(100), f.Close())
		},
	} {
		for _, second := range []int64{20, 30} { // the last of them is active
			t.Run(fmt.Sprintf("%s, %d", name, second), func(t *testing.T) {
				t.Parallel()
				c := damagedCluster(t, 2, false, func(int32, func(i, at int64)) {}, func(id int32, fs vfs.FS) {
					base := map[int32]int64{1: 10, 2: second}[id]
					if err := hurt(fs, fmt.Sprintf("/d%d/t-0/%020d.log", id, base)); err != nil {
						t.Fatal(err)
					}
				})
				defer c.close()
				c.reads("t")
				c.told(nil)
				c.eventually("all in sync", func() bool { return len(c.isr(1)) == 2 })
				c.same("t", repairBatches)
			})
		}
	}
}

// If the other replica supplies batches only while it leads, the damaged
// leader lets it.
func TestADamagedLeaderYieldsToAReplicaThatSuppliesNothing(t *testing.T) {
	t.Parallel()
	c := damagedCluster(t, 2, true, func(node int32, batch func(i, at int64)) {
		if node == 1 {
			batch(15, 64)
		}
	})
	defer c.close()
	c.member(2).ignoresRepairs.Store(true)
	c.reads("t")
	if c.leads(1) != 2 {
		t.Errorf("%d leads", c.leads(1))
	}
	c.eventually("all in sync", func() bool { return len(c.isr(1)) == 2 })
	c.same("t", repairBatches)
}

// TestRepairKnowsProducers: the last batch of a producer is damaged on the leader.
// What comes next is not taken for out of order, nor a repeated one for new.
func TestRepairKnowsProducers(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	defer c.close()
	c.topic(1, "t", 1, nil)
	var size int
	for i := range 10 {
		b := idempotent(t, 7, 0, int32(i), 100+i, 1)
		size = len(b)
		if _, err := c.produce(c.member(1), "t", b); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := c.produce(c.member(1), "t", records(t, 1, 1)); err != nil {
		t.Fatal(err)
	}
	c.same("t", 11)
	disks := []vfs.FS{c.member(1).fs, c.member(2).fs}
	c.member(2).stop(false)
	c.member(1).stop(false)
	flip(t, disks[0], "/d1/t-0/00000000000000000000.log", int64(9*size+64))
	lead := c.start(1, disks[0]) // alone at first
	send := func(seq int32) (Result, error) {
		return lead.table.Named("t", 0).Append(idempotent(t, 7, 0, seq, 100+int(seq), 1), -1, AppendOptions{ExpectedEpoch: NoEpoch})
	}
	await := func(seq int32) (r Result) {
		t.Helper()
		c.eventually("an answer", func() bool {
			var err error
			if r, err = send(seq); err != nil && Code(err) != kerr.KafkaStorageError.Code && Code(err) != kerr.NotLeaderForPartition.Code {
				t.Fatal(err)
			}
			return err == nil
		})
		return r
	}
	if _, err := send(10); err == nil {
		t.Error("a batch was taken before the last one was known")
	}
	c.start(2, disks[1])
	if r := await(9); !r.Duplicate || r.BaseOffset != 9 {
		t.Errorf("a repeated batch: %+v", r)
	}
	if r := await(10); r.Duplicate || r.BaseOffset != 11 {
		t.Errorf("the next batch: %+v", r)
	}
}

// A repair may first wait for replicas that are down. A retry of a damaged batch must not be appended meanwhile.
func TestProducersWaitLongerThanARepair(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var p Partition
		p.producersUnknownUntil.Store(notLedYet)
		for waits := range 3 {
			if p.producersKnown() {
				t.Fatalf("producers are accepted after %d unanswered requests of a repair", waits)
			}
			time.Sleep(repairWait)
		}
		time.Sleep(repairHolds)
		if !p.producersKnown() {
			t.Error("producers are still refused when the time for the repair is over")
		}
	})
}
