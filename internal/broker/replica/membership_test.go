// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/base/vfs"
	"gregor/internal/testing/assert"
)

// A log that a crash has left without any file is fetched again, from where it
// began. If its node leads it stops leading.
func TestEmptiedLogIsFetchedAgain(t *testing.T) {
	t.Parallel()
	for _, victim := range []int32{1, 2} {
		t.Run(fmt.Sprintf("node %d of leader 1", victim), func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 3)
			defer c.close()
			c.topic(1, "t", 1, func(x *TopicConfig) { x.Log.SegmentBytes = 2000; x.Log.FileDeleteDelay = -1 })
			for i := range 50 {
				if _, err := c.produce(c.member(1), "t", records(t, 10*i, 10)); err != nil {
					t.Fatal(err)
				}
			}
			c.same("t", 500)
			m := c.member(victim)
			m.stop(false)
			m.removeSegments()
			m = c.start(victim, m.fs)
			p := m.table.Named("t", 0)
			c.eventually("a whole log", func() bool {
				r := readRequest(0, ReadUncommitted)
				r.AnyReplica = true
				vs, err := readVia(p, r)
				return err == nil && len(vs) == 500
			})
			c.same("t", 500)
			c.eventually("all in sync", func() bool { return len(c.isr(1)) == 3 })
			if lead := c.leads(1); victim == 1 && lead == 1 {
				t.Error("the emptied leader leads on")
			} else if victim == 2 && lead != 1 {
				t.Errorf("node %d leads, for no reason", lead)
			}
		})
	}
}

// removeSegments removes the segment files of t-0 from the disk of a node that is stopped.
func (m *member) removeSegments() {
	dir := fmt.Sprintf("/d%d/t-0/", m.id)
	for _, f := range assert.Must(m.fs.List(dir)) {
		if strings.HasSuffix(f.Name(), ".log") {
			assert.NoError(m.c.t, m.fs.Remove(dir+f.Name()))
		}
	}
}

// After a clean stop, a broker notices the loss only when it first uses the log, so it may be the leader by then.
func TestEmptiedLeaderDoesNotEmptyItsFollower(t *testing.T) {
	t.Parallel()
	for _, isClean := range []bool{true, false} {
		c := newCluster(t, 2)
		c.topic(1, "t", 1, func(x *TopicConfig) { x.Log.SegmentBytes = 2000; x.Log.FileDeleteDelay = -1 })
		for i := range 50 {
			_, err := c.produce(c.member(1), "t", records(t, 10*i, 10))
			assert.NoError(t, err)
		}
		c.same("t", 500)

		leader, follower := c.member(1), c.member(2)
		follower.stop(true)
		c.elect(1, 1, 1)
		leader.stop(isClean)
		leader.removeSegments()
		p := c.start(1, leader.fs).table.Named("t", 0)
		c.elect(1, 1, 1)
		_, err := readVia(p, readRequest(0, ReadUncommitted))
		assert.Equal(t, fmt.Sprintf("the start after a read that returned %v (clean stop: %t)", err, isClean), p.LogStart(), 0)

		c.start(2, follower.fs)
		c.eventually("both in sync, with all records", func() bool {
			r := readRequest(0, ReadUncommitted)
			r.AnyReplica = true
			vs, err := readVia(p, r)
			return err == nil && len(vs) == 500 && len(c.isr(1)) == 2
		})
		c.same("t", 500)
		c.close()
	}
}

func TestALogThatStartsWithinABatchIsRepaired(t *testing.T) {
	t.Parallel()
	for _, victim := range []int32{1, 2} {
		c := newCluster(t, 2)
		c.topic(1, "t", 1, nil)
		_, err := c.produce(c.member(1), "t", records(t, 0, 100))
		assert.NoError(t, err)
		c.same("t", 100)
		for _, m := range c.all() {
			assert.NoError(t, m.table.Named("t", 0).Log().IncrementStart(50))
		}

		m := c.member(victim)
		m.stop(true)
		m.removeSegments()
		p := c.start(victim, m.fs).table.Named("t", 0)
		c.eventually(fmt.Sprint("the batch on node ", victim), func() bool {
			r := readRequest(50, ReadUncommitted)
			r.AnyReplica = true
			vs, err := readVia(p, r)
			return err == nil && len(vs) > 0 && vs[len(vs)-1].offset == 99
		})
		assert.Equal(t, "the start", p.LogStart(), 50)
		assert.Equal(t, "lost ranges", len(p.Damage().Lost), 0)
		c.close()
	}
}

// A leader whose disk does not answer leaves the ISR, and joins it again
// when it does.
func TestSilentDiskResigns(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 0)
	defer c.close()
	disk := newHeldSyncs()
	lead := c.start(1, disk)
	c.start(2, newHeldSyncs())
	c.topic(1, "t", 1, nil)
	if _, err := c.produce(lead, "t", records(t, 0, 1)); err != nil {
		t.Fatal(err)
	}
	c.same("t", 1)
	disk.hold()
	let := sync.OnceFunc(disk.let)
	defer let() // before the cluster is closed, whatever happens
	p := lead.table.Named("t", 0)
	r, err := p.Append(records(t, 1, 1), -1, AppendOptions{ExpectedEpoch: NoEpoch})
	if err != nil {
		t.Fatal(err)
	}
	c.eventually("a flush that hangs", func() bool { return !lead.dir.CommitSince().IsZero() })
	p.leaveISR()
	c.eventually("another leader", func() bool {
		_, leads := c.member(2).table.Named("t", 0).LeaderEpoch()
		return leads
	})
	wantCode(t, "the append that hangs", p.Wait(t.Context(), r.LastOffset+1, r.LeaderEpoch), kerr.NotLeaderForPartition)
	if got := c.isr(1); !slices.Equal(got, []int32{2}) {
		t.Errorf("in-sync set %v", got)
	}
	if _, err := c.produce(c.member(2), "t", records(t, 2, 1)); err != nil {
		t.Fatal(err)
	}
	let()
	c.eventually("all in sync", func() bool { return len(c.isr(1)) == 2 })
	c.same("t", c.member(2).table.Named("t", 0).LogEnd())
}

// The same where not the flush hangs but the write before it, and with it the
// log's lock: a file system that is frozen.
func TestDiskThatHangsInAWriteResigns(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 0)
	defer c.close()
	disk := newHeldSyncs()
	lead := c.start(1, disk)
	c.start(2, newHeldSyncs())
	c.topic(1, "t", 1, nil)
	if _, err := c.produce(lead, "t", records(t, 0, 1)); err != nil {
		t.Fatal(err)
	}
	c.same("t", 1)
	gate, held := make(chan struct{}), make(chan struct{}, 100)
	lift := disk.Add(vfs.Rule{Ops: vfs.OpWrite, Path: "*.log", Before: func(vfs.Call) { held <- struct{}{}; <-gate }})
	let := sync.OnceFunc(func() { lift(); close(gate) })
	defer let() // before the cluster is closed, whatever happens
	p := lead.table.Named("t", 0)
	done := make(chan struct{})
	go func() {
		defer close(done)
		_, _ = p.Append(records(t, 1, 1), -1, AppendOptions{ExpectedEpoch: NoEpoch}) // it may come in, or not
	}()
	<-held
	// Reports return although the log's lock is held, and the partition's may be.
	lead.dir.SetUnresponsive(true)
	p.mu.Lock()
	status := p.Status()
	p.mu.Unlock()
	if !status.Leads || status.UnderReplicated || len(p.Damage().Lost)+len(p.Truncated()) > 0 {
		t.Errorf("status during the hang = %+v, want a leader with all replicas and no loss", status)
	}
	lead.dir.SetUnresponsive(false)
	p.leaveISR()
	// Here one node after the other is told, and the first cannot follow while
	// its log is held, so what has been decided is all there is to see.
	c.eventually("another leader", func() bool { return c.leads(1) == 2 && slices.Equal(c.isr(1), []int32{2}) })
	let()
	<-done
	c.eventually("the leader to know", func() bool {
		_, leads := c.member(2).table.Named("t", 0).LeaderEpoch()
		return leads
	})
	if _, err := c.produce(c.member(2), "t", records(t, 2, 1)); err != nil {
		t.Fatal(err)
	}
	c.eventually("all in sync", func() bool { return len(c.isr(1)) == 2 })
	c.same("t", c.member(2).table.Named("t", 0).LogEnd())
}
