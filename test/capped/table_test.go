// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package capped

import (
	"cmp"
	"fmt"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

// A row is one way in which a node can be large.
type row struct {
	name  string
	large int   // 10 N, in the row's units
	limit int64 // 0: 256 MiB
	need  need
	short bool // It runs with -short too.

	// prepare may change the node's properties before its first start.
	prepare func(*trial)
	// grow takes the state from some units to more, and does the row's work at that size.
	grow func(r *trial, from, to int)
	// verify fails if some of the state is lost. It runs at each size and after each restart, and opens the connections that the
	// row keeps.
	verify func(r *trial, size int)
}

func rows() []row {
	return []row{
		activeSegments(), compaction(), allMetadata(), compressedReaders(),
		segments(), partitions(), idleConnections(), idleTLSConnections(), producers(), groups(),
		tiering(), backup(), link(), slowClients(),
	}
}

// TestAtSize has this rule: no kill, nothing lost, and the memory, the idle CPU time and the steady client's CPU time for a request
// grow no faster than the job needs.
func TestAtSize(t *testing.T) {
	scale, err := strconv.ParseFloat(cmp.Or(os.Getenv("SCALE"), "1"), 64)
	if err != nil || scale <= 0 {
		t.Fatalf("SCALE is %q, want a positive number", os.Getenv("SCALE"))
	}

	for _, row := range seeds.Shard(t, rows()) {
		if testing.Short() && !row.short {
			continue
		}
		t.Run(row.name, func(t *testing.T) {
			t.Parallel()
			small := max(int(float64(row.large)*scale)/10, 1)
			newTrial(t, row).run(small, 10*small)
		})
	}
}

// A trial takes one node through a row.
type trial struct {
	*node
	row    row
	small  int // N
	steady steadyClient

	conn conn   // for the row's requests
	held []conn // until the node stops
}

func newTrial(t *testing.T, row row) *trial {
	r := &trial{node: newNode(t, 1, cmp.Or(row.limit, 256*mib)), row: row, steady: steadyClient{acknowledged: map[int64]string{}}}
	r.set("connections.max.idle.ms=3600000")
	if row.prepare != nil {
		row.prepare(r)
	}
	t.Cleanup(r.disconnect)

	r.start()
	r.conn = r.dial()
	r.createTopic(steadyTopic, 1)
	r.steady.use(new(r.dial()))
	go r.steady.run(t.Context().Done())
	return r
}

func (r *trial) run(small, large int) {
	r.small = small
	r.row.grow(r, 0, small)
	first := r.measure("N", small, nil)
	most := r.row.need.allowed(first, large-small)

	r.row.grow(r, small, large)
	r.measure("10 N", large, &most)

	r.restart(r.stop, nil)
	r.measure("clean restart", large, &most)

	r.restart(r.kill, nil)
	r.measure("kill -9", large, &most)
}

// restart calls between, which may be nil, while the node is down.
func (r *trial) restart(end, between func()) {
	r.steady.use(nil)
	end()
	r.disconnect()
	if between != nil {
		between()
	}

	r.start()
	r.conn = r.dial()
	r.awaitTopic(steadyTopic, 1)
	r.steady.use(new(r.dial()))
}

// measure verifies the state, and fails if the node costs more than most, unless that is nil. Work in the background, such as
// after a start, has some rounds to end.
func (r *trial) measure(phase string, size int, most *cost) cost {
	r.t.Helper()
	r.row.verify(r, size)
	r.steady.mu.Lock()
	defer r.steady.mu.Unlock()

	least := cost{memory: math.MaxInt64, idle: math.MaxInt64, request: math.MaxInt64}
	rounds := 6
	if most == nil {
		rounds = 2
	}
	for range rounds {
		c := r.sample(phase)
		least.memory = min(least.memory, c.memory)
		least.idle = min(least.idle, c.idle)
		least.request = min(least.request, c.request)
		if most != nil && least.excess(*most) == nil {
			break
		}
	}

	r.must(r.steady.verify())
	r.checkAlive()
	r.t.Logf("%-13s %8d: %v; so far peak %d MiB, CPU %.1f s", phase, size, least, r.peak/mib, (r.spent + r.cpu()).Seconds())
	if most != nil && least.excess(*most) != nil {
		r.t.Errorf("%s: too much %s; want at most %v", phase, strings.Join(least.excess(*most), " and "), *most)
	}
	return least
}

// sample needs the steady client's mutex.
func (r *trial) sample(phase string) (c cost) {
	r.t.Helper()
	const idleWindow, requests = 5 * time.Second, 100 // The window includes the work that a node does every five seconds.

	began, before := time.Now(), r.cpu()
	time.Sleep(idleWindow)
	c.idle = time.Duration(float64(r.cpu()-before) / time.Since(began).Seconds())

	// The median leaves out the node's periodic work.
	times := make([]time.Duration, requests)
	for i := range times {
		before = r.cpu()
		r.steady.step()
		times[i] = r.cpu() - before
	}
	slices.Sort(times)
	c.request = times[requests/2]

	var err error
	c.memory, err = r.liveMemory(phase)
	r.must(err)
	return c
}

func (r *trial) must(err error) {
	r.t.Helper()
	if err != nil {
		r.checkAlive()
		r.t.Fatal(err)
	}
}

// dial returns a connection that is closed when the node stops.
func (r *trial) dial() conn {
	r.t.Helper()
	c, err := dial(r.broker)
	r.must(err)
	r.held = append(r.held, c)
	return c
}

func (r *trial) disconnect() {
	for _, c := range r.held {
		c.Close()
	}
	r.held = nil
}

// createTopic takes settings as NAME=VALUE.
func (r *trial) createTopic(name string, partitions int, settings ...string) {
	r.t.Helper()
	r.must(createTopic(r.conn, name, partitions, settings...))
	r.awaitTopic(name, partitions)
}

func createTopic(c conn, name string, partitions int, settings ...string) error {
	topic := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: int32(partitions), ReplicationFactor: 1}
	for _, s := range settings {
		name, value, _ := strings.Cut(s, "=")
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: &value})
	}
	req := &kmsg.CreateTopicsRequest{Version: 4, TimeoutMillis: int32(patience.Milliseconds())}
	req.Topics = append(req.Topics, topic)
	resp, err := ask[*kmsg.CreateTopicsResponse](c, req)
	if err != nil {
		return err
	}

	if t := resp.Topics[0]; t.ErrorCode != 0 {
		return fmt.Errorf("creating %s: %w: %s", name, kerr.ErrorForCode(t.ErrorCode), *cmp.Or(t.ErrorMessage, new("")))
	}
	return nil
}

// awaitTopic waits until all partitions are served.
func (r *trial) awaitTopic(topic string, partitions int) {
	r.t.Helper()
	r.until("serving "+topic, func() error {
		_, err := r.conn.offsets(topic, partitions, latest)
		return err
	})
}

// The timestamps of ListOffsets for the end of a log, and for its first offset on the disk.
const latest, earliestLocal = -1, -4

func (c conn) offsets(topic string, partitions int, timestamp int64) ([]int64, error) {
	t := kmsg.ListOffsetsRequestTopic{Topic: topic}
	for p := range int32(partitions) {
		asked := kmsg.ListOffsetsRequestTopicPartition{Partition: p, CurrentLeaderEpoch: -1, Timestamp: timestamp}
		t.Partitions = append(t.Partitions, asked)
	}
	req := &kmsg.ListOffsetsRequest{Version: 8, ReplicaID: -1, Topics: []kmsg.ListOffsetsRequestTopic{t}}
	resp, err := ask[*kmsg.ListOffsetsResponse](c, req)
	if err != nil {
		return nil, err
	}

	offsets := make([]int64, partitions)
	for _, p := range resp.Topics[0].Partitions {
		if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
			return nil, fmt.Errorf("%s-%d: %w", topic, p.Partition, err)
		}
		offsets[p.Partition] = p.Offset
	}
	return offsets, nil
}

// expectRecords reads the first partitions of a topic, and checks how many records they have together.
func (r *trial) expectRecords(topic string, partitions, want int) {
	r.t.Helper()
	r.awaitTopic(topic, partitions)
	found := 0
	for p := range partitions {
		r.must(r.conn.read(topic, p, 0, func(v batch.View) error {
			if !v.Attributes().Control() { // A restore adds a barrier.
				found += int(v.Count())
			}
			return nil
		}))
	}
	assert.Equal(r.t, "the records of "+topic, found, want)
}

// write writes one batch to each partition from first on.
func (r *trial) write(topic string, first int, batches ...[]byte) {
	r.t.Helper()
	_, err := r.conn.produce(topic, first, batches...)
	r.must(err)
}

// eachTopic divides a row's partitions into ten topics, of which the first exists at N. It visits those in a range.
func (r *trial) eachTopic(from, to int, visit func(topic string)) {
	for i := from / r.small; i < to/r.small; i++ {
		visit(fmt.Sprint("t", i))
	}
}
