// SPDX-License-Identifier: Apache-2.0

package integration_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/brokertest"
	"gregor/internal/testing/await"
	"gregor/streams"
)

const patience = 2 * time.Minute

// fixture is a broker with the topics "in" and "out".
type fixture struct {
	*testing.T
	broker *brokertest.Broker
	login  []kgo.Opt
	client *kgo.Client
	admin  *kadm.Client
	log    logBuffer
	words  map[string]int64 // what sendWords has sent

	instances map[string]*instance // by directory
}

type logBuffer struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *logBuffer) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

func (l *logBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

func newFixture(t *testing.T, settings ...string) *fixture { return startFixture(t, false, settings) }

func startFixture(t *testing.T, secure bool, settings []string) *fixture {
	t.Parallel()
	options := []brokertest.Option{brokertest.Log(io.Discard)}
	if secure {
		options = append(options, brokertest.Secure())
	}
	for _, s := range append([]string{
		"group.initial.rebalance.delay.ms=0", "group.streams.initial.rebalance.delay.ms=0", "group.streams.assignment.interval.ms=0",
		"group.streams.min.heartbeat.interval.ms=50", "group.streams.heartbeat.interval.ms=50", "group.streams.min.session.timeout.ms=100",
		"offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1",
	}, settings...) {
		options = append(options, brokertest.Override(s))
	}
	f := &fixture{T: t, broker: brokertest.Start(t, options...), words: map[string]int64{}, instances: map[string]*instance{}}
	if secure {
		f.login = f.broker.User("admin").Opts()
	}
	f.broker.Topic("in", 4)
	f.broker.Topic("out", 1)
	f.client = f.connect()
	f.admin = kadm.NewClient(f.client)
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(f.log.String())
		}
	})
	return f
}

func (f *fixture) check(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

func (f *fixture) expectError(err error, parts ...string) {
	f.Helper()
	for _, part := range parts {
		if err == nil || !strings.Contains(err.Error(), part) {
			f.Fatalf("got error %v, want one with %q", err, part)
		}
	}
}

func (f *fixture) awaitLog(text string) {
	f.Helper()
	await.True(f, text, func() bool { return strings.Contains(f.log.String(), text) })
}

func (f *fixture) connect(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(slices.Concat(f.login, options), kgo.SeedBrokers(f.broker.Addr()),
		kgo.MetadataMinAge(50*time.Millisecond), kgo.DisableClientMetrics())...)
	f.check(err)
	f.Cleanup(client.Close)
	return client
}

// send writes records given as key=value.
func (f *fixture) send(topic string, pairs ...string) {
	f.Helper()
	var records []*kgo.Record
	for _, pair := range pairs {
		key, value, _ := strings.Cut(pair, "=")
		records = append(records, &kgo.Record{Topic: topic, Key: []byte(key), Value: []byte(value)})
	}
	f.check(f.client.ProduceSync(f.Context(), records...).FirstErr())
}

// read passes committed records to visit until it returns false.
func (f *fixture) read(topic string, visit func(*kgo.Record) bool) {
	f.Helper()
	client := f.connect(kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(100*time.Millisecond))
	defer client.Close()
	ctx, cancel := context.WithTimeout(f.Context(), patience)
	defer cancel()
	for ctx.Err() == nil {
		for r := range client.PollFetches(ctx).RecordsAll() {
			if !visit(r) {
				return
			}
		}
	}
	f.Fatal("timed out reading", topic)
}

func (f *fixture) expectValues(topic string, want ...string) {
	f.Helper()
	f.read(topic, func(r *kgo.Record) bool {
		if string(r.Value) != want[0] {
			f.Fatalf("%s has %.100q, want %q", topic, r.Value, want[0])
		}
		want = want[1:]
		return len(want) > 0
	})
}

// instance is an application whose connections to the broker can be cut.
type instance struct {
	*streams.App
	config streams.Config
	counts streams.View[string, int64]
	deaf   atomic.Bool // its heartbeats fail

	// groupRequests counts its heartbeats and joins.
	groupRequests atomic.Int64

	mu    sync.Mutex
	cut   bool
	conns []net.Conn
}

func (f *fixture) tryStart(t *streams.Topology, c streams.Config) (in *instance, err error) {
	if c.Dir == "" {
		c.Dir = f.TempDir()
	}
	if c.CommitEvery == 0 {
		c.CommitEvery = 20 * time.Millisecond
	}
	in = &instance{config: c}
	c.Brokers = []string{f.broker.Addr()}
	c.Workers = 2
	if c.Log == nil {
		c.Log = slog.New(slog.NewTextHandler(&f.log, nil))
	}
	c.Kafka = append([]kgo.Opt{kgo.Dialer(in.dial), kgo.HeartbeatInterval(50 * time.Millisecond), kgo.RequestRetries(2)}, c.Kafka...)
	if in.App, err = streams.Start(context.Background(), t, c); err == nil {
		f.instances[c.Dir] = in // replaces a stopped one, which a long test must not keep
		f.Cleanup(f.killer(c.Dir))
	}
	return in, err
}

func (f *fixture) killer(dir string) func() { return func() { f.instances[dir].kill() } }

func (f *fixture) start(t *streams.Topology, c streams.Config) *instance {
	f.Helper()
	in, err := f.tryStart(t, c)
	f.check(err)
	return in
}

func (in *instance) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.cut {
		return nil, errors.New("the network is cut")
	}
	conn, err := new(net.Dialer).DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	in.conns = append(in.conns, conn)
	return instanceConn{conn, in}, nil
}

type instanceConn struct {
	net.Conn
	in *instance
}

func (c instanceConn) Write(request []byte) (int, error) {
	switch kmsg.Key(binary.BigEndian.Uint16(request[4:])) {
	case kmsg.StreamsGroupHeartbeat, kmsg.Heartbeat, kmsg.JoinGroup:
		if c.in.deaf.Load() {
			return 0, errors.New("the heartbeat is lost")
		}
		c.in.groupRequests.Add(1)
	}
	return c.Conn.Write(request)
}

// awaitHeartbeats waits until an instance has had enough of them to report a change and to learn of one.
func (f *fixture) awaitHeartbeats(in *instance) {
	f.Helper()
	enough := in.groupRequests.Load() + 4
	await.True(f, "several heartbeats", func() bool { return in.groupRequests.Load() >= enough })
}

// evict removes an instance from its streams group, as the end of its session would.
func (f *fixture) evict(in *instance) {
	id, err := os.ReadFile(filepath.Join(in.config.Dir, "app", "member.id"))
	f.check(err)
	req := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	req.Group, req.MemberID, req.MemberEpoch = "app", string(id), -1
	_, err = req.RequestWith(f.Context(), f.client.SeedBrokers()[0])
	f.check(err)
}

func (in *instance) setCut(cut bool) {
	in.mu.Lock()
	defer in.mu.Unlock()
	for _, conn := range in.conns {
		_ = conn.Close()
	}
	in.cut, in.conns = cut, nil
}

// kill looks like a crash to the broker: no commit, no abort, no leave.
func (in *instance) kill() {
	in.setCut(true)
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	_ = in.Close(ctx)
}

// total counts the tasks in a state, and sums their counters.
func (in *instance) total(state string) (n int, sum streams.TaskStatus) {
	for _, t := range in.Status().Tasks {
		if t.State == state {
			n, sum.Restored, sum.Processed = n+1, sum.Restored+t.Restored, sum.Processed+t.Processed
		}
	}
	return n, sum
}

func (f *fixture) awaitTasks(in *instance, state string, want int) {
	f.Helper()
	await.True(f, fmt.Sprint(want, " tasks in state ", state), func() bool {
		n, _ := in.total(state)
		return n == want
	})
}

// countWords starts a word count, which has eight tasks.
func (f *fixture) countWords(c streams.Config, options ...streams.Option) *instance {
	f.Helper()
	t := streams.New("app")
	words := streams.FlatMapValues(streams.From[string, string](t, "in"), strings.Fields)
	counts := streams.GroupBy(words, func(_, word string) string { return word }).Count("counts", options...)
	counts.ToStream().To("out")
	in := f.start(t, c)
	in.counts = streams.Query(in.App, counts)
	return in
}

const distinctWords = 40

// sendWords sends each word once, spread over all partitions.
func (f *fixture) sendWords() {
	f.Helper()
	var pairs []string
	for i := range distinctWords {
		word := fmt.Sprint("w", i)
		f.words[word]++
		pairs = append(pairs, fmt.Sprint(i, "=", word))
	}
	f.send("in", pairs...)
}

// expectCounts waits until all input is committed and the output has reached
// the true counts. If exact, no count may repeat or be too high.
func (f *fixture) expectCounts(exact bool) {
	f.Helper()
	f.awaitCommitted("in")
	f.awaitCommitted("app-counts-repartition")
	end := time.Now().String()
	f.send("out", "="+end)
	got := map[string]int64{}
	f.read("out", func(r *kgo.Record) bool {
		if word := string(r.Key); word != "" {
			n := int64(binary.BigEndian.Uint64(r.Value))
			if exact && n <= got[word] {
				f.Fatalf("the count of %s went from %d to %d", word, got[word], n)
			}
			got[word] = n
		}
		return string(r.Value) != end
	})
	if !maps.EqualFunc(got, f.words, func(n, want int64) bool { return n == want || (n > want && !exact) }) {
		f.Fatalf("got %v, want %v", got, f.words)
	}
}

func (f *fixture) awaitCommitted(topic string) {
	f.Helper()
	await.True(f, "commits in "+topic, func() bool {
		ends, listErr := f.admin.ListEndOffsets(f.Context(), topic)
		committed, fetchErr := f.admin.FetchOffsets(f.Context(), "app")
		done := errors.Join(listErr, fetchErr, ends.Error()) == nil && len(ends[topic]) > 0
		for p, end := range ends[topic] {
			done = done && committed[topic][p].At == end.Offset
		}
		return done
	})
}

func (f *fixture) awaitView(v streams.View[string, int64]) {
	f.Helper()
	await.True(f, "the view", func() bool {
		got := map[string]int64{}
		for r, err := range v.All(f.Context()) {
			if n, _, _ := v.Get(f.Context(), r.Key); err != nil || n != r.Value {
				return false
			}
			got[r.Key] += r.Value
		}
		return maps.Equal(got, f.words)
	})
}

func bothProtocols(t *testing.T, test func(f *fixture, classic bool), settings ...string) {
	t.Parallel()
	t.Run("streams", func(t *testing.T) { test(newFixture(t, settings...), false) })
	t.Run("classic", func(t *testing.T) { test(newFixture(t, settings...), true) })
}

func copying(options ...streams.Option) *streams.Topology {
	t := streams.New("app")
	streams.From[string, string](t, "in", options...).To("out")
	return t
}
