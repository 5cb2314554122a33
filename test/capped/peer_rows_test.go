// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package capped

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

// A peerRow is a crowd of peers of some kinds and manners, beside which one healthy client of each kind must be served.
type peerRow struct {
	name    string
	kinds   []peerKind
	manners []manner
	short   bool // It runs with -short too.

	// scene and clients are nil in the rows of the broker, which have newScene and the healthy clients of peerKinds.
	scene   func(t *testing.T, program string) *scene
	clients []peerKind
}

func (row peerRow) newScene(t *testing.T, program string) *scene {
	if row.scene != nil {
		return row.scene(t, program)
	}
	if slices.ContainsFunc(row.kinds, func(kind peerKind) bool { return kind.name == "followers" }) {
		return newSceneOfSuperUsers(t, program)
	}
	return newScene(t, program)
}

// healthyKinds returns the kinds whose healthy clients the row measures.
func (row peerRow) healthyKinds() []peerKind {
	if row.clients == nil {
		return peerKinds()
	}
	return slices.DeleteFunc(slices.Clone(row.clients), func(kind peerKind) bool { return kind.healthy == nil })
}

func peerRows() []peerRow {
	all := []peerRow{
		{name: "all-slow", kinds: peerKinds(), manners: []manner{slow}, short: true},
		{name: "all-stalled-or-idle", kinds: peerKinds(), manners: []manner{stalled, idle}, short: true},
	}
	for _, kind := range peerKinds() {
		for _, m := range []manner{slow, stalled, idle} {
			all = append(all, peerRow{name: fmt.Sprint(m, "-", kind.name), kinds: []peerKind{kind}, manners: []manner{m}})
		}
	}

	// These producers take all that the node can lend.
	newcomers := peerKind{name: "new-producers", count: map[manner]int{slow: 200}, peer: crowdProducer, healthy: healthyNewWriter}
	admins := peerKind{count: map[manner]int{slow: 50}, peer: crowdAdmin}
	clients := append(peerKinds(), newcomers)
	all = append(all,
		peerRow{name: "many-slow-producers", kinds: []peerKind{newcomers}, manners: []manner{slow}, clients: clients},
		peerRow{name: "many-slow-admin-clients", kinds: []peerKind{admins}, manners: []manner{slow}})
	return append(all, serviceRows()...)
}

// TestBesidePeers has this rule: no kill, each healthy client is served throughout, and idle consumers get no more responses
// than they ask for.
func TestBesidePeers(t *testing.T) {
	period := 15 * time.Second
	if testing.Short() {
		period = 5 * time.Second
	}

	for _, row := range seeds.Shard(t, append(peerRows(), keyRows()...)) {
		if testing.Short() && !row.short {
			continue
		}
		t.Run(row.name, func(t *testing.T) {
			t.Parallel()
			s := row.newScene(t, os.Getenv("GREGOR"))
			var overload error
			for _, r := range s.run(row, period) {
				t.Logf("%-14s %4d operations, p99 %v", r.client, len(r.times), r.p99())
				if errors.Is(r.err, errOverloaded) {
					overload = r.err
				} else if r.err != nil {
					t.Errorf("the healthy %s: %v", r.client, r.err)
				}
			}

			s.leader.checkAlive()
			t.Logf("peak %d MiB", s.leader.peak/mib)
			if due := s.idleConsumers.Load() * int64(time.Since(s.began)/idleWait+1); s.idleResponses.Load() > due {
				t.Errorf("the idle consumers got %d responses, want at most %d", s.idleResponses.Load(), due)
			}
			if s.crowdBytes.Load() == 0 {
				t.Error("the crowd has neither sent records nor received anything")
			}
			if overload != nil {
				t.Skip(overload)
			}
		})
	}
}

// TestCompareBesidePeers is a benchmark. It runs each row on GREGOR and on GREGOR_BASELINE at the same time, so that both have the
// same machine, and prints the ratio of each healthy client's p99. The target is at most 2 where the baseline serves that client.
func TestCompareBesidePeers(t *testing.T) {
	baseline := os.Getenv("GREGOR_BASELINE")
	if baseline == "" {
		t.Skip("set GREGOR_BASELINE to the absolute path of an earlier release")
	}
	period, err := time.ParseDuration(cmp.Or(os.Getenv("DURATION"), "20s"))
	assert.NoError(t, err)

	for _, row := range peerRows() {
		if testing.Short() && !row.short {
			continue
		}
		t.Run(row.name, func(t *testing.T) {
			present, former := row.newScene(t, os.Getenv("GREGOR")), row.newScene(t, baseline)
			former.leader.mayBeKilled = true
			var before []clientResult
			var both sync.WaitGroup
			both.Go(func() { before = former.run(row, period) })
			after := present.run(row, period)
			both.Wait()

			present.leader.checkAlive()
			for i, r := range after {
				t.Log(comparison(r, before[i], former.leader.process.Ended()))
				if r.err != nil {
					t.Errorf("the healthy %s: %v", r.client, r.err)
				}
			}
		})
	}
}

func comparison(present, former clientResult, wasKilled bool) string {
	line := fmt.Sprintf("%-14s p99 %8v of %4d operations; ", present.client, present.p99(), len(present.times))
	switch {
	case wasKilled:
		return line + "the baseline was killed"
	case former.err != nil:
		return line + "the baseline did not serve it: " + former.err.Error()
	}
	ratio := present.p99().Seconds() / former.p99().Seconds()
	return line + fmt.Sprintf("baseline %8v of %4d; ratio %.2f, of medians %.2f", former.p99(), len(former.times), ratio,
		present.percentile(50).Seconds()/former.percentile(50).Seconds())
}

// A topicPlan is a topic of a scene. Node 1 leads all its partitions, each of which begins with some batches of one record.
type topicPlan struct {
	name                 string
	partitions           int
	replicas             []int32
	batches, recordBytes int
	keys                 string // It is the value of gregor.keys, or empty.
}

var (
	// The crowd uses these topics. A response with all records of one of them takes a slow peer most of a minute or more.
	wideTopic   = topicPlan{name: "wide", partitions: 500, replicas: []int32{1}, batches: 1, recordBytes: 40_000}
	sharedTopic = topicPlan{name: "shared", partitions: 4, replicas: []int32{1}, batches: 5, recordBytes: 500_000}
	copiedTopic = topicPlan{name: "copied", partitions: 100, replicas: []int32{1, 2}, batches: 1, recordBytes: 100_000}
	dumpTopic   = topicPlan{name: "dump", partitions: 1, replicas: []int32{1}}
	// The healthy clients use these, and copiedTopic. Their requests are too large to pass without a reservation.
	liveTopic  = topicPlan{name: "live", partitions: 100, replicas: []int32{1}, batches: 1, recordBytes: 2000}
	queueTopic = topicPlan{name: "queue", partitions: 1, replicas: []int32{1}}
)

// A scene is a node in 256 MiB that leads all topics, and a second broker that follows it.
type scene struct {
	t      *testing.T
	leader *node
	ids    map[string][16]byte // of the topics

	// began is when the crowd came. crowdBytes counts what it has received, and the records that it has sent.
	began                                    time.Time
	crowdBytes, idleConsumers, idleResponses atomic.Int64
}

// newSceneOfSuperUsers gives the followers of the crowd the memory of nodes, although they do not know a broker's epoch.
func newSceneOfSuperUsers(t *testing.T, program string) *scene {
	return newScene(t, program, "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS")
}

func newScene(t *testing.T, program string, properties ...string) *scene {
	s := &scene{t: t, leader: newNode(t, 1, 256*mib), ids: map[string][16]byte{}}
	follower := newNode(t, 2, 256*mib)
	follower.set("process.roles=broker", "listeners=PLAINTEXT://"+follower.broker, "controller.quorum.voters=1@"+s.leader.controller)
	for _, n := range []*node{s.leader, follower} {
		n.program, n.withoutServices = program, true
		n.set("offsets.topic.num.partitions=1", "share.coordinator.state.topic.num.partitions=1", "broker.session.timeout.ms=60000",
			"offsets.topic.replication.factor=1", "share.coordinator.state.topic.replication.factor=1", "share.coordinator.state.topic.min.isr=1")
		n.set(properties...)
		n.launch()
	}
	s.leader.awaitServices()
	follower.awaitServices()

	c := assert.Must(dial(s.leader.broker))
	defer c.Close()
	for _, topic := range []topicPlan{wideTopic, sharedTopic, copiedTopic, dumpTopic, liveTopic, queueTopic} {
		s.create(c, topic)
	}
	return s
}

func (s *scene) create(c conn, plan topicPlan) {
	topic := kmsg.CreateTopicsRequestTopic{Topic: plan.name, NumPartitions: -1, ReplicationFactor: -1}
	topic.Configs = []kmsg.CreateTopicsRequestTopicConfig{{Name: "min.insync.replicas", Value: new(fmt.Sprint(len(plan.replicas)))}}
	if plan.keys != "" {
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: "gregor.keys", Value: &plan.keys})
	}
	for p := range int32(plan.partitions) {
		topic.ReplicaAssignment = append(topic.ReplicaAssignment,
			kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: p, Replicas: plan.replicas})
	}
	req := &kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: int32(patience.Milliseconds())}
	req.Topics = append(req.Topics, topic)
	created := assert.Must(ask[*kmsg.CreateTopicsResponse](c, req)).Topics[0]
	assert.NoError(s.t, kerr.ErrorForCode(created.ErrorCode))
	s.ids[plan.name] = created.TopicID

	s.leader.until("serving "+plan.name, func() error {
		_, err := c.offsets(plan.name, plan.partitions, latest)
		return err
	})
	const partitionsAtOnce = 100
	for range plan.batches {
		for first := 0; first < plan.partitions; first += partitionsAtOnce {
			_, err := c.produce(plan.name, first, batchesOf(min(partitionsAtOnce, plan.partitions-first), plan.recordBytes)...)
			assert.NoError(s.t, err)
		}
	}
}

func batchesOf(n, recordBytes int) [][]byte {
	return slices.Repeat([][]byte{batchOf(batch.None, now(), nil, make([]byte, recordBytes))}, n)
}

// A clientResult has the times of a healthy client's operations beside the crowd, up to its first error.
type clientResult struct {
	client string
	times  []time.Duration
	err    error
}

func (r clientResult) p99() time.Duration { return r.percentile(99) }

func (r clientResult) percentile(p int) time.Duration {
	if len(r.times) == 0 {
		return 0
	}
	return slices.Sorted(slices.Values(r.times))[len(r.times)*p/100].Round(100 * time.Microsecond)
}

const (
	// leastOperations is how often each healthy client is served, however slow the machine is.
	leastOperations = 20
	// starvation is the time after which an operation counts as not served. It is the default request.timeout.ms of clients.
	starvation = 30 * time.Second
	// A node that runs for less than fairShare of the time in which it could run gets longer in proportion, up to mostStretch times.
	// The crowd does not slow down with the node, so on an overloaded machine every request waits for a processor, and not for memory.
	fairShare   = 0.25
	mostStretch = 5
)

// errOverloaded marks a failure that the load of the machine explains. The row is then skipped, unless it has another failure.
var errOverloaded = errors.New("the machine is overloaded")

// judge returns the error of an operation. share is the part of the time in which the node could run that it did run.
func judge(err error, took time.Duration, share float64) error {
	// A leader that is silent for some seconds rightly loses its partitions, and a follower its place in the ISR.
	hasFailedOver := errors.Is(err, kerr.NotLeaderForPartition) || errors.Is(err, kerr.NotEnoughReplicas) ||
		errors.Is(err, kerr.NotEnoughReplicasAfterAppend)
	isExplained := hasFailedOver && share < fairShare
	if err == nil && took > starvation {
		err = fmt.Errorf("an operation took %v, want at most %v", took, starvation)
		isExplained = took.Seconds()*share < starvation.Seconds()*fairShare
	}
	if isExplained {
		return fmt.Errorf("%w (the node got %.0f %% of the time that it needed): %w", errOverloaded, 100*share, err)
	}
	return err
}

func TestBesidePeersExcusesOnlyOverload(t *testing.T) {
	for _, c := range []struct {
		err       error
		took      time.Duration
		share     float64
		isExcused bool
	}{
		{nil, 2 * starvation, 0.1, true},
		{nil, 2 * starvation, 0.2, false},
		{kerr.NotLeaderForPartition, time.Second, 0.1, true},
		{kerr.NotLeaderForPartition, time.Second, 0.5, false},
		{kerr.CorruptMessage, time.Second, 0.1, false},
	} {
		if err := judge(c.err, c.took, c.share); err == nil || errors.Is(err, errOverloaded) != c.isExcused {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

// run lets the crowd of a row come, and then measures the healthy clients. It may be called on any goroutine.
func (s *scene) run(row peerRow, period time.Duration) []clientResult {
	ctx, leave := context.WithCancel(s.t.Context())
	var crowd, measured sync.WaitGroup
	defer crowd.Wait()
	defer leave()
	go func() { // Some clients would wait for a killed node until their limit.
		for pause(ctx, 100*time.Millisecond) {
			if s.leader.process.Ended() {
				leave()
			}
		}
	}()

	kinds := row.healthyKinds()
	results, operations := make([]clientResult, len(kinds)), make([]operation, len(kinds))
	for i, kind := range kinds {
		results[i].client = strings.TrimSuffix(kind.name, "s")
		operations[i], results[i].err = kind.healthy(ctx, s)
		if results[i].err == nil {
			results[i].err = operations[i](patience) // The first one creates groups and internal topics.
		}
	}

	s.began = time.Now()
	var arrivals errgroup.Group
	for _, kind := range row.kinds {
		for _, m := range row.manners {
			for i := range kind.count[m] {
				if kind.arrive != nil {
					arrivals.Go(func() error { return kind.arrive(ctx, s, m, i) })
				} else {
					crowd.Go(func() { kind.peer(ctx, s, m, i) })
				}
			}
		}
	}
	if err := arrivals.Wait(); err != nil {
		for i := range results {
			results[i].err = fmt.Errorf("the crowd has not arrived: %w", err)
		}
	}
	time.Sleep(2 * time.Second)

	limit := mostStretch * starvation
	if s.leader.mayBeKilled {
		limit = starvation // A baseline fails no test.
	}
	end, before := time.Now().Add(period), s.leader.scheduling()
	for i := range results {
		measured.Go(func() {
			for r := &results[i]; r.err == nil && (len(r.times) < leastOperations || time.Now().Before(end)); {
				time.Sleep(25 * time.Millisecond)
				began := time.Now()
				r.err = operations[i](limit)
				took := time.Since(began)
				r.times = append(r.times, took)
				if r.err != nil || took > starvation {
					r.err = judge(r.err, took, s.leader.scheduling().shareSince(before))
				}
			}
		})
	}
	measured.Wait()
	return results
}
