// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/meta/plan"
	"gregor/internal/broker/replica"
	"gregor/internal/broker/storage"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
)

func TestMayLeaveISR(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		isr     []int32
		minISR  int
		offline bool
		want    bool
	}{
		{[]int32{1, 2, 3}, 1, false, true},
		{[]int32{1, 2, 3}, 2, false, true},
		{[]int32{1, 2}, 2, false, false}, // nobody could write without it
		{[]int32{1, 2}, 2, true, true},
		{[]int32{1, 2}, 1, false, true},
		{[]int32{1}, 1, false, false},
		{[]int32{1}, 0, true, false},
		{[]int32{2, 3}, 1, false, false}, // it has left
		{[]int32{1, 2, 3}, 5, false, false},
	} {
		p := &meta.Partition{Replicas: []int32{1, 2, 3}, ISR: c.isr}
		if got := mayLeaveISR(p, 1, c.minISR, c.offline); got != c.want {
			t.Errorf("in-sync set %v, at least %d, offline %v: %v", c.isr, c.minISR, c.offline, got)
		}
	}
}

func TestDamageOutranksTheStateOfTheDisk(t *testing.T) {
	t.Parallel()
	assert.Equal(t, "a full disk", leaveReason(false, false), plan.LeaveDiskFull)
	assert.Equal(t, "a failed disk", leaveReason(false, true), plan.LeaveDiskFailed)
	assert.Equal(t, "damage on a full disk", leaveReason(true, false), plan.LeaveLogDamaged)
	assert.Equal(t, "damage on a failed disk", leaveReason(true, true), plan.LeaveLogDamaged)
}

func TestOnlyNeededReplicasOfCoordinatorsFetchToAFullDisk(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		topic  string
		isr    []int32
		pauses bool
	}{
		{"__consumer_offsets", []int32{3}, false},
		{"__share_group_state", []int32{3}, false},
		{"__consumer_offsets", []int32{2, 3}, true},
		{"jobs", []int32{3}, true},
		{"jobs", []int32{1, 3}, false},
	} {
		p := &meta.Partition{Replicas: []int32{1, 2, 3}, ISR: c.isr}
		if got := pausesOnFullDisk(c.topic, p, 1, 2); got != c.pauses {
			t.Errorf("%s with the in-sync set %v: got the pause %v, want %v", c.topic, c.isr, got, c.pauses)
		}
	}
}

// A broker whose disk is full loses its leaderships and its places in the in-sync
// sets while a producer writes with acks=all, and gets the places back when there
// is room. The same when a log directory is removed, but for good.
func TestDisksThatTakeNoRecords(t *testing.T) {
	t.Parallel()
	v := newVoters(t, 3)
	v.more = []string{"min.insync.replicas=2", "log.dirs=/meta,/data", "metadata.log.dir=/meta", "cordoned.log.dirs=/meta"}
	defer v.close()
	disk := vfs.NewFaulty(v.disks[0])
	v.disks[0] = disk
	v.startAllWhole()
	v.await("three brokers", func(n *Node) bool { return inService(n) == 3 })
	const partitions = 3
	v.create(v.nodes[0], "t", partitions, 3)
	v.await("the topic", func(n *Node) bool { return n.Image().Topic("t") != nil })

	c, err := kgo.NewClient(kgo.SeedBrokers(v.addrs...), kgo.AlwaysRetryEOF(), kgo.DefaultProduceTopic("t"),
		kgo.RequiredAcks(kgo.AllISRAcks()),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0), kgo.MetadataMinAge(20*time.Millisecond),
		kgo.RetryBackoffFn(func(int) time.Duration { return 20 * time.Millisecond }))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Second)
	defer cancel()
	stop := make(chan struct{})
	var work sync.WaitGroup
	var longest [partitions]time.Duration
	for p := range partitions {
		work.Go(func() {
			for i := 0; ; i++ {
				select {
				case <-stop:
					return
				default:
				}
				began := time.Now()
				if err := c.ProduceSync(ctx, &kgo.Record{Partition: int32(p), Value: []byte(strconv.Itoa(i))}).FirstErr(); err != nil {
					t.Errorf("partition %d, record %d: %v", p, i, err)
					return
				}
				longest[p] = max(longest[p], time.Since(began))
			}
		})
	}
	inSync := func(want int) func(*Node) bool {
		return func(n *Node) bool {
			for _, p := range n.Image().Topic("t").Partitions() {
				if len(p.ISR) != want || p.Leader == meta.NoLeader || (want < 3 && slices.Contains(p.ISR, 1)) {
					return false
				}
			}
			return true
		}
	}
	lifts := []func(){
		disk.Add(vfs.Rule{Ops: vfs.OpWrite | vfs.OpCreate, Path: "/data/t-*/*", Err: syscall.ENOSPC}),
		disk.Add(vfs.Rule{Ops: vfs.OpCreate, Path: "gregor-room", Err: syscall.ENOSPC}),
	}
	v.await("the others alone", inSync(2))
	for _, lift := range lifts {
		lift()
	}
	v.await("all in sync", inSync(3))
	if err := disk.RemoveAll("/data"); err != nil {
		t.Fatal(err)
	}
	v.await("the others alone, for the directory is gone", inSync(2))
	close(stop)
	work.Wait()
	t.Logf("the longest waits of producers: %v", longest)
	// The leader would drop a follower after 30 s (replica.lag.time.max.ms).
	if slices.Max(longest[:]) > 15*time.Second {
		t.Error("producers waited for a disk")
	}
	if n := v.nodes[0]; n.Err() != nil || inService(v.nodes[1]) != 3 {
		t.Errorf("the broker is out of service with a directory left: %v", n.Err())
	}
}

// A follower on a full disk fetches no records. It follows a trim all the same, also beyond its own end.
func TestATrimReachesAFollowerOnAFullDisk(t *testing.T) {
	t.Parallel()
	v := newVoters(t, 3)
	v.more = []string{"min.insync.replicas=2"}
	defer v.close()
	disk := vfs.NewFaulty(v.disks[0])
	v.disks[0] = disk
	v.startAllWhole()
	v.await("three brokers", func(n *Node) bool { return inService(n) == 3 })
	v.create(v.nodes[1], "t", 1, 3)
	v.await("the topic", func(n *Node) bool { return n.Image().Topic("t") != nil })
	writeNumbers(t, v.nodes[1], "t", 0, 0, 4)
	log := func() *storage.Log { return v.nodes[0].replicas.table.Named("t", 0).Log() }
	await.True(t, "the records on broker 1", func() bool { return log().End() == 4 })

	lifts := []func(){
		disk.Add(vfs.Rule{Ops: vfs.OpWrite, Path: "/data/t-0/*.log", Err: syscall.ENOSPC}),
		disk.Add(vfs.Rule{Ops: vfs.OpCreate, Path: "gregor-room", Err: syscall.ENOSPC}),
	}
	writeNumbers(t, v.nodes[1], "t", 0, 4, 8)
	inSync := func(n *Node) bool { return n.Image().Partition("t", 0).InSync(1) }
	v.await("broker 1 out of sync", func(n *Node) bool { return !inSync(n) })

	admin := kadm.NewClient(client(t, v.nodes[1]))
	for _, start := range []int64{2, 7} {
		var before kadm.Offsets
		before.AddOffset("t", 0, start, -1)
		assert.NoError(t, assert.Must(admin.DeleteRecords(t.Context(), before)).Error())
		await.True(t, "the new start on broker 1", func() bool { return log().Start() == start })
	}
	assert.Equal(t, "broker 1 is in sync", inSync(v.nodes[1]), false)

	for _, lift := range lifts {
		lift()
	}
	v.await("broker 1 in sync", inSync)
	assert.Equal(t, "end on broker 1", log().End(), 8)
}

// A follower that must stay in sync cannot append the leader's last records. A trim waits for that follower, and reaches it.
func TestATrimReachesAnInSyncFollowerOnAFullDisk(t *testing.T) {
	t.Parallel()
	v := newVoters(t, 3)
	v.more = []string{"min.insync.replicas=3", "replica.lag.time.max.ms=3600000", "replica.fetch.backoff.ms=20"}
	defer v.close()
	var disks []*vfs.Faulty
	for i := range v.disks {
		disks = append(disks, vfs.NewFaulty(v.disks[i]))
		v.disks[i] = disks[i]
	}
	v.startAllWhole()
	v.await("three brokers", func(n *Node) bool { return inService(n) == 3 })
	v.create(v.nodes[0], "t", 1, 3)
	v.await("the topic", func(n *Node) bool { return n.Image().Topic("t") != nil })
	writeNumbers(t, v.nodes[0], "t", 0, 0, 4)

	leaderID := v.nodes[0].Image().Partition("t", 0).Leader
	leader, follower := v.nodes[leaderID-1].replicas.table.Named("t", 0), v.nodes[leaderID%3].replicas.table.Named("t", 0)
	disks[leaderID%3].Add(vfs.Rule{Ops: vfs.OpWrite, Path: "/data/t-0/*.log", Err: syscall.ENOSPC})
	disks[leaderID%3].Add(vfs.Rule{Ops: vfs.OpCreate, Path: "gregor-room", Err: syscall.ENOSPC})
	b := batch.NewBuilder(batch.None)
	b.Append(time.Now().UnixMilli(), nil, []byte("x"))
	assert.Must(leader.Append(assert.Must(b.Bytes()), 1, replica.AppendOptions{ExpectedEpoch: replica.NoEpoch}))
	await.True(t, "a full disk", follower.Log().Dir().Full)

	var before kadm.Offsets
	before.AddOffset("t", 0, 4, -1)
	assert.NoError(t, assert.Must(kadm.NewClient(client(t, v.nodes[0])).DeleteRecords(t.Context(), before)).Error())
	assert.Equal(t, "the follower's start and end", []int64{follower.LogStart(), follower.LogEnd()}, []int64{4, 4})
}

// New replicas go where there is room.
func TestNewReplicasAvoidAFullDisk(t *testing.T) {
	t.Parallel()
	v := newVoters(t, 1)
	v.more = []string{"log.dirs=/data,/more"}
	defer v.close()
	disk := vfs.NewFaulty(v.disks[0])
	v.disks[0] = disk
	v.startWhole(0)
	n := v.nodes[0]
	lies := func(topic string) (where []string) {
		for i := range int32(4) {
			where = append(where, n.replicas.table.Named(topic, i).Log().Dir().Path())
		}
		return where
	}
	v.create(n, "before", 4, 1)
	i := slices.Index(lies("before"), "/more")
	if i < 0 {
		t.Fatal("no replica in /more")
	}
	disk.Add(vfs.Rule{Ops: vfs.OpWrite | vfs.OpCreate, Path: "/more/*/*", Err: syscall.ENOSPC})
	disk.Add(vfs.Rule{Ops: vfs.OpCreate, Path: "gregor-room", Err: syscall.ENOSPC})
	b := batch.NewBuilder(batch.None)
	b.Append(time.Now().UnixMilli(), nil, []byte("x"))
	records, err := b.Bytes()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := n.replicas.table.Named("before", int32(i)).Append(records, 1,
		replica.AppendOptions{ExpectedEpoch: replica.NoEpoch}); !errors.Is(err, kerr.KafkaStorageError) {
		t.Fatal(err)
	}
	v.create(n, "after", 4, 1)
	if where := lies("after"); slices.Contains(where, "/more") {
		t.Errorf("replicas lie in %v", where)
	}
}
