// SPDX-License-Identifier: Apache-2.0

//go:build synctests || lint

package sim

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/vfs"
	"gregor/internal/diagnose/condition"
	"gregor/internal/protocol/wire"
	"gregor/internal/testing/seeds"
)

// partialFailure is a fault of one or more of the three brokers that have a topic.
type partialFailure struct {
	name string
	// plain puts the topic on brokers that are no controllers. Otherwise the victim is the active controller if controller is set.
	plain, controller bool
	inject            func(r *impairedRun) (undo func())
	named             condition.Kind
	// leads and inSync count the victim's partitions during the fault. They are 1 and 3 without one.
	leads, inSync int
	// unserved reports that nothing can make the producer quick again.
	unserved bool
	// allButOne gives the topic gregor.flush.replicas=all-but-one.
	allButOne bool
	// journalDisk puts the journals on disks of their own.
	journalDisk bool
	// metadataDisk puts the metadata logs on disks of their own.
	metadataDisk bool
	// election is the time for a change of the controller on slow disks. The first slow sync of the metadata log causes
	// that change, because the controller's disk was quick until then (quorum/slow_disks.go).
	election time.Duration
}

func partialFailures() []partialFailure {
	slow := func(d time.Duration, brokers int) func(*impairedRun) func() {
		return func(r *impairedRun) func() { return delaySyncs(d, r.brokers[:brokers]) }
	}
	slowJournal := func(d time.Duration) func(*impairedRun) func() {
		return func(r *impairedRun) func() { return delaySyncsOf(d, r.brokers[:1], "/journal/*/*", "/journal/*/*/*") }
	}
	cut := func(others int) func(*impairedRun) func() {
		return func(r *impairedRun) func() {
			r.c.net.Part(ips(r.brokers[:1]), ips(r.brokers[1:1+others]))
			return r.c.net.HealAll
		}
	}
	refuse := func(r *impairedRun) func() {
		r.refusing.Store(r.brokers[0].id)
		return func() { r.refusing.Store(0) }
	}
	const crawl, hang = 1200 * time.Millisecond, time.Hour
	return []partialFailure{
		{name: "no fault", inject: slow(20*time.Millisecond, 1), leads: 1, inSync: 3},
		{name: "slow disk", inject: slow(crawl, 1), named: condition.DiskSlow},
		{name: "slow disk of the controller", controller: true, inject: slow(crawl, 1), named: condition.DiskSlow},
		{name: "slightly slow disk of the controller", controller: true, inject: slow(crawl/4, 1), named: condition.DiskSlow},
		{name: "all disks slow", plain: true, inject: slow(crawl, 3), named: condition.DiskSlow, leads: 1, inSync: 3, unserved: true},
		{
			name: "all disks slow, also those of controllers", inject: slow(crawl, 3), named: condition.DiskSlow,
			leads: 1, inSync: 3, unserved: true, election: 15 * time.Second,
		},
		{name: "all disks slightly slow", inject: slow(crawl/4, 3), leads: 1, inSync: 3, unserved: true},
		{name: "hanging disk", inject: slow(hang, 1), named: condition.DiskHangs},
		{name: "hanging disk of the controller", controller: true, inject: slow(hang, 1), named: condition.DiskHangs},
		{name: "slow disk that no producer waits for", allButOne: true, inject: slow(crawl, 1), named: condition.DiskSlow},
		{name: "hanging disk that no producer waits for", allButOne: true, inject: slow(hang, 1), named: condition.DiskHangs},
		{name: "slow journal of the controller", controller: true, journalDisk: true, inject: slowJournal(crawl), named: condition.DiskSlow},
		{name: "hanging journal", journalDisk: true, inject: slowJournal(hang), named: condition.DiskHangs},
		{name: "hanging journal of the controller", controller: true, journalDisk: true, inject: slowJournal(hang), named: condition.DiskHangs},
		{name: "metadata disk that stalls again and again", metadataDisk: true, inject: stallMetadata, named: condition.DiskSlow, leads: 1, inSync: 3},
		{name: "cut off from both", plain: true, inject: cut(2), named: condition.Unreachable},
		{name: "cut off from one", plain: true, inject: cut(1), named: condition.Unreachable, leads: 1, inSync: 2},
		{name: "cut off one way", inject: refuse, named: condition.Unreachable, inSync: 3},
	}
}

// TestSimGiveWay: within 15 s a partial failure is named by another node, and producers are quick again. Then nothing
// changes while it lasts, although preferred leaders are elected every 5 s. Afterwards the cluster is whole and names nothing.
func TestSimGiveWay(t *testing.T) {
	t.Parallel()
	for _, f := range partialFailures() {
		t.Run(f.name, func(t *testing.T) {
			for seed := range seeds.All(t, 1, 10*cost) {
				r := &impairedRun{partialFailure: f}
				cfg := Config{Seed: seed, Nodes: 3, Replicas: 3, Around: r.around, Overrides: []string{
					"min.insync.replicas=2", "gregor.balance.enable=false", "leader.imbalance.check.interval.seconds=5",
				}}
				if f.plain {
					cfg.Plain = 3
				}
				if f.journalDisk {
					cfg.Overrides = append(cfg.Overrides, "gregor.journal.dir=/journal")
				}
				if f.metadataDisk {
					cfg.Overrides = append(cfg.Overrides, "metadata.log.dir=/metadata")
				}
				synctest.Test(t, func(t *testing.T) { one(t, cfg, r.run) })
			}
		})
	}
}

type impairedRun struct {
	partialFailure
	c       *Cluster
	client  *kgo.Client
	brokers []*machine // The first is the victim, and the last the witness.
	// refusing is the node that closes the connections of followers.
	refusing atomic.Int32
}

func (r *impairedRun) run(t *testing.T, c *Cluster) []string {
	r.c = c
	r.client = c.Client(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0))
	defer r.client.Close()
	if err := r.createTopic(t.Context()); err != nil {
		return []string{err.Error()}
	}
	defer c.watch()()
	r.produceFor(t, 8*time.Second+time.Duration(c.random.IntN(3000))*time.Millisecond)

	undo := r.inject(r)
	r.produceFor(t, r.election)
	r.produceFor(t, 15*time.Second)
	r.expect(t, "after 15 s", r.named, r.leads, r.inSync)
	before := r.epochs()
	if slowest := r.produceFor(t, 45*time.Second); slowest > 200*time.Millisecond && !r.unserved {
		t.Errorf("the slowest record after 15 s takes %v, want at most 200ms", slowest)
	}
	if after := r.epochs(); !maps.Equal(before, after) {
		t.Errorf("partition epochs go from %v to %v during the fault, want no change", before, after)
	}
	r.expect(t, "after a minute", r.named, r.leads, r.inSync)

	undo()
	r.produceFor(t, 25*time.Second)
	r.expect(t, "after the fault", "", 1, 3)
	return c.checks.violations()
}

func (r *impairedRun) createTopic(ctx context.Context) error {
	describe := kmsg.NewPtrDescribeQuorumRequest()
	describe.Topics = []kmsg.DescribeQuorumRequestTopic{
		{Topic: "__cluster_metadata", Partitions: make([]kmsg.DescribeQuorumRequestTopicPartition, 1)},
	}
	quorum, err := describe.RequestWith(ctx, r.client)
	if err != nil {
		return err
	}
	first := int(quorum.Topics[0].Partitions[0].LeaderID)
	if r.controller {
		first--
	}
	three := r.c.machines[len(r.c.machines)-3:]
	r.brokers = slices.Concat(three[first:], three[:first])

	topic := kmsg.CreateTopicsRequestTopic{Topic: "t", NumPartitions: -1, ReplicationFactor: -1}
	if r.allButOne {
		topic.Configs = []kmsg.CreateTopicsRequestTopicConfig{{Name: "gregor.flush.replicas", Value: new("all-but-one")}}
	}
	for i := range int32(3) {
		topic.ReplicaAssignment = append(topic.ReplicaAssignment, kmsg.CreateTopicsRequestTopicReplicaAssignment{
			Partition: i, Replicas: []int32{three[i].id, three[(i+1)%3].id, three[(i+2)%3].id},
		})
	}
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Topics = append(create.Topics, topic)
	created, err := create.RequestWith(ctx, r.client)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(created.Topics[0].ErrorCode)
}

// produceFor returns the longest time that a record took, or has waited at the end.
func (r *impairedRun) produceFor(t *testing.T, d time.Duration) (slowest time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(min(300*time.Millisecond, time.Until(end))) {
		began, results := time.Now(), make(chan error, 3)
		for i := range int32(3) {
			r.client.Produce(t.Context(), &kgo.Record{Topic: "t", Partition: i}, func(_ *kgo.Record, err error) { results <- err })
		}
		for range 3 {
			select {
			case err := <-results:
				if err != nil {
					t.Errorf("produce: %v", err)
				}
			case <-time.After(time.Until(end)):
			}
		}
		slowest = max(slowest, time.Since(began))
	}
	return slowest
}

func (r *impairedRun) expect(t *testing.T, when string, named condition.Kind, leads, inSync int) {
	victim, witness := r.brokers[0].id, r.brokers[2].running()
	conditions := witness.Conditions()
	found := slices.ContainsFunc(conditions, func(c condition.Condition) bool {
		return c.Kind == named && (c.Node == victim || c.Peer == victim)
	})
	if (named == "" && len(conditions) > 0) || (named != "" && !found) {
		t.Errorf("%s the conditions are %v, want %q of node %d", when, conditions, named, victim)
	}

	var led, member int
	for _, p := range witness.Image().Topic("t").Partitions() {
		if p.Leader == victim {
			led++
		}
		if p.InSync(victim) {
			member++
		}
	}
	if led != leads || member != inSync {
		t.Errorf("%s node %d leads %d partitions and is in sync in %d, want %d and %d", when, victim, led, member, leads, inSync)
	}
	if fenced, want := witness.Image().Broker(victim).Fenced, named == condition.DiskHangs; fenced != want {
		t.Errorf("%s node %d is fenced: %v, want %v", when, victim, fenced, want)
	}
}

func (r *impairedRun) epochs() map[int32]int32 {
	epochs := map[int32]int32{}
	for i, p := range r.brokers[2].running().Image().Topic("t").Partitions() {
		epochs[i] = p.PartitionEpoch
	}
	return epochs
}

func (r *impairedRun) around(node int32, h wire.Handler) wire.Handler {
	return fetchRefuser{h, node, &r.refusing}
}

type fetchRefuser struct {
	wire.Handler
	node     int32
	refusing *atomic.Int32
}

func (h fetchRefuser) Serve(ctx context.Context, r *wire.Request) (wire.Reply, wire.Pending) {
	if r.Key == int16(kmsg.Fetch) && h.refusing.Load() == h.node {
		return wire.Reply{None: true, Close: true}, nil
	}
	return h.Handler.Serve(ctx, r)
}

func delaySyncs(d time.Duration, machines []*machine) (undo func()) {
	return delaySyncsOf(d, machines, "")
}

// delaySyncsOf takes patterns of vfs.Rule.Path.
func delaySyncsOf(d time.Duration, machines []*machine, paths ...string) (undo func()) {
	ended := make(chan struct{})
	delay := func(vfs.Call) {
		select {
		case <-time.After(d):
		case <-ended:
		}
	}
	for _, m := range machines {
		for _, path := range paths {
			m.disk.Add(vfs.Rule{Ops: vfs.OpSync | vfs.OpSyncFS, Path: path, Before: delay})
		}
	}
	return func() { close(ended) }
}

// stallMetadata makes the victim's metadata disk stand still for 2 s of every 2.2 s.
func stallMetadata(r *impairedRun) (undo func()) {
	const stands, period = 2 * time.Second, 2200 * time.Millisecond
	began := time.Now()
	return r.brokers[0].disk.Add(vfs.Rule{Ops: vfs.OpSync | vfs.OpSyncDir, Before: func(c vfs.Call) {
		if strings.HasPrefix(c.Path, "/metadata") {
			time.Sleep(stands - time.Since(began)%period)
		}
	}})
}
