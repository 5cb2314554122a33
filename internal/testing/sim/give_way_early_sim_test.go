// SPDX-License-Identifier: Apache-2.0

//go:build synctests || lint

package sim

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

// blockingStall is a stall beside the topic t, which has gregor.flush.replicas=all-but-one. Each broker leads one of its partitions.
//
// A write that hangs holds mutexes, under which simulated time stands still. So appends are blocked by a backlog that has no
// room. TestALeaderWhoseWritesHangSendsItsProducersAway in package node has writes that hang.
type blockingStall struct {
	name string
	// controller and metadataDisk are those of partialFailure.
	controller, metadataDisk bool
	// all lets the disks of three brokers stall, which are no controllers.
	all bool
	// losesPower ends the stall by a power cut of all nodes, after which the victim starts first.
	losesPower bool
	// Appends block after blocksAfter, if the stall lasts that long.
	blocksAfter, lasts time.Duration
	// slowest bounds the time that a record takes, and inSync counts the victim's partitions of t at the end of the stall.
	slowest time.Duration
	inSync  int
}

var blockingStalls = []blockingStall{
	{name: "appends block late", blocksAfter: 3 * time.Second, lasts: 5 * time.Second, slowest: 1500 * time.Millisecond},
	{name: "appends block at once", lasts: 4 * time.Second, slowest: 3 * time.Second},
	{name: "on the controller", controller: true, blocksAfter: 2 * time.Second, lasts: 5 * time.Second, slowest: 2 * time.Second},
	{name: "beside a disk for metadata", metadataDisk: true, blocksAfter: 3 * time.Second, lasts: 5 * time.Second, slowest: 1500 * time.Millisecond},
	{name: "appends return in a short stall", blocksAfter: time.Hour, lasts: 5 * time.Second, slowest: 200 * time.Millisecond, inSync: 3},
	{name: "appends return in a long stall", blocksAfter: time.Hour, lasts: 9 * time.Second, slowest: time.Second},
	{name: "the power fails", losesPower: true, blocksAfter: 2 * time.Second, lasts: 5 * time.Second, slowest: 1500 * time.Millisecond},
	{name: "all disks stall", all: true, lasts: 5 * time.Second, slowest: 6 * time.Second, inSync: 3},
}

// TestSimBlockedAppends: producers wait only briefly for a disk that blocks appends, and other topics keep that disk. Afterwards the
// cluster is whole.
func TestSimBlockedAppends(t *testing.T) {
	t.Parallel()
	for _, s := range blockingStalls {
		t.Run(s.name, func(t *testing.T) {
			for seed := range seeds.All(t, 1, 10*cost) {
				cfg := Config{Seed: seed, Nodes: 3, Replicas: 3, Overrides: []string{
					"min.insync.replicas=2", "gregor.balance.enable=false", "leader.imbalance.check.interval.seconds=5",
				}}
				if s.all {
					cfg.Plain = 3
				}
				if s.metadataDisk {
					cfg.Overrides = append(cfg.Overrides, "metadata.log.dir=/metadata")
				}
				synctest.Test(t, func(t *testing.T) { one(t, cfg, s.run) })
			}
		})
	}
}

func (s blockingStall) run(t *testing.T, c *Cluster) []string {
	const retryDelay = 100 * time.Millisecond // This is the default of Kafka's Java clients.
	r := &impairedRun{c: c, partialFailure: partialFailure{allButOne: true, controller: s.controller}}
	r.client = c.Client(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0),
		kgo.MetadataMinAge(retryDelay), kgo.RetryBackoffFn(func(int) time.Duration { return retryDelay }))
	defer r.client.Close()
	assert.NoError(t, r.createTopic(t.Context()))
	if !s.all {
		assert.Must(kadm.NewClient(r.client).CreateTopic(t.Context(), 1, 3, nil, "other"))
	}
	defer c.watch()()
	r.produceFor(t, 8*time.Second+time.Duration(c.random.IntN(3000))*time.Millisecond)

	victims := r.brokers[:1]
	if s.all {
		victims = r.brokers
	}
	undo := s.inject(victims)
	if slowest := r.produceFor(t, s.lasts); slowest > s.slowest {
		t.Errorf("the slowest record takes %v, want at most %v", slowest, s.slowest)
	}
	assert.Equal(t, "the victim's partitions of t that are in sync", r.inSyncIn("t"), s.inSync)
	if isShort := s.lasts <= 5*time.Second; isShort && !s.all {
		assert.Equal(t, "the victim's partitions of the other topic that are in sync", r.inSyncIn("other"), 1)
	}

	if s.losesPower {
		r.losePower(t, undo)
		return c.checks.violations()
	}
	undo()
	for i := range 8 {
		r.produceFor(t, time.Second)
		assert.Equal(t, fmt.Sprintf("the victim's partitions of t that are in sync after %d s", i+1), r.inSyncIn("t"), s.inSync)
	}
	r.produceFor(t, 15*time.Second)
	r.expect(t, "after the stall", "", 1, 3)
	return c.checks.violations()
}

// losePower checks that every partition has all acknowledged records afterwards.
func (r *impairedRun) losePower(t *testing.T, undo func()) {
	var committed [3]int64
	for i, p := range r.brokers[2].running().Image().Topic("t").Partitions() {
		committed[i] = r.c.machines[p.Leader-1].running().Partitions().Named("t", i).HighWatermark()
	}
	for _, m := range r.brokers {
		m.cutPower(losesAllUnsynced)
	}
	undo()
	for _, m := range r.brokers {
		m.restart()
		time.Sleep(5 * time.Second)
	}

	assert.NoError(t, r.c.AwaitUp(time.Minute))
	for i, p := range r.brokers[0].running().Image().Topic("t").Partitions() {
		end := r.brokers[0].running().Partitions().Named("t", i).HighWatermark()
		assert.Equal(t, "the size of the ISR after the power cut", len(p.ISR), 3)
		assert.Equal(t, fmt.Sprintf("whether the end %d includes the %d committed records", end, committed[i]), end >= committed[i], true)
	}
}

func (s blockingStall) inject(victims []*machine) (undo func()) {
	var resume func()
	switch {
	case s.metadataDisk:
		resume = delaySyncsOf(time.Hour, victims, "/data/*", "/data/*/*")
	case s.losesPower:
		resume = victims[0].stall()
	default:
		resume = delaySyncs(time.Hour, victims)
	}

	ended := make(chan struct{})
	var blocking sync.WaitGroup
	for _, m := range victims {
		dir := m.running().Partitions().Named("t", 0).Log().Dir()
		blocking.Go(func() {
			const allRoom = 1 << 30
			select {
			case <-time.After(s.blocksAfter):
			case <-ended:
				return
			}
			if dir.TryAdmit(allRoom) || dir.TryAdmitInStall(allRoom) {
				<-ended
				dir.EndAdmission(allRoom)
			}
		})
	}
	return func() {
		resume()
		close(ended)
		blocking.Wait()
	}
}

func (r *impairedRun) inSyncIn(topic string) (partitions int) {
	for _, p := range r.brokers[2].running().Image().Topic(topic).Partitions() {
		if slices.Contains(p.ISR, r.brokers[0].id) {
			partitions++
		}
	}
	return partitions
}
