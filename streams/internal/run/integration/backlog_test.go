// SPDX-License-Identifier: Apache-2.0

package integration_test

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/internal/testing/seeds"
	"gregor/streams"
	"gregor/streams/internal/format"
	"gregor/streams/internal/randomapp"
	"gregor/streams/internal/task"
	"gregor/streams/streamstest"
)

// awaitNoLag waits until the application has committed the ends of the sources and of all repartition topics at once.
func (f *fixture) awaitNoLag(sources ...string) {
	f.Helper()
	for _, topic := range sources {
		f.awaitCommitted(topic)
	}
	await.True(f, "no lag", func() bool {
		committed, fetchErr := f.admin.FetchOffsets(f.Context(), "app")
		ends, listErr := f.admin.ListEndOffsets(f.Context())
		done := fetchErr == nil && listErr == nil
		ends.Each(func(end kadm.ListedOffset) {
			internal := strings.HasSuffix(end.Topic, "-repartition") || strings.HasSuffix(end.Topic, "-topic")
			done = done && (!internal || committed[end.Topic][end.Partition].At == end.Offset)
		})
		return done
	})
}

// readOutput visits all that has been committed to "out".
func (f *fixture) readOutput(visit func(key, value string)) {
	f.Helper()
	f.send("out", "=end")
	f.read("out", func(r *kgo.Record) bool {
		if len(r.Key) > 0 {
			visit(string(r.Key), string(r.Value))
		}
		return len(r.Key) > 0
	})
}

func liveResults(t *testing.T, app *randomapp.App, partitions int, input []randomapp.Record) randomapp.Results {
	d, results := streamstest.NewWith(t, app.Topology, streamstest.Config{Partitions: partitions}), randomapp.Results{}
	for _, r := range input {
		streamstest.Topic[string, string](d, r.Topic).SendAt(r.Time, r.Key, r.Value)
	}
	for _, r := range streamstest.Topic[string, string](d, randomapp.Output).Read() {
		results.Add(r.Key, r.Value)
	}
	return results
}

func TestSimBacklogWithCrashesAndRebalances(t *testing.T) {
	t.Parallel()
	for seed := range seeds.All(t, 4, 500) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { disturbBacklog(newFixture(t), seed) })
	}
}

func disturbBacklog(f *fixture, seed uint64) {
	random, guarantee := rand.New(rand.NewPCG(seed, 3)), randomapp.Guarantee(seed%2)
	app, partitions := randomapp.New(seed, guarantee), 2+random.IntN(2)
	input := app.Input(time.Now().Add(-time.Hour), 300+random.IntN(300))
	want := liveResults(f.T, app, partitions, input)
	for _, topic := range app.Sources {
		f.broker.Topic(topic, int32(partitions))
	}
	var records []*kgo.Record
	for _, r := range input {
		records = append(records, &kgo.Record{Topic: r.Topic, Key: []byte(r.Key), Value: []byte(r.Value), Timestamp: r.Time})
	}
	f.check(f.client.ProduceSync(f.Context(), records...).FirstErr())

	var read atomic.Int64
	app.OnInput = func() {
		read.Add(1)
		time.Sleep(3 * time.Millisecond) // This spreads the backlog over many commits.
	}
	config := streams.Config{ExactlyOnce: guarantee == randomapp.ExactlyOnce, Classic: seed/2%2 == 0}
	instances := []*instance{f.start(app.Topology, config)}
	const disturbances = 4
	for i := range disturbances {
		await.True(f, "progress", func() bool { return int(read.Load()) >= (i+1)*len(input)/(disturbances+1) })
		victim := random.IntN(len(instances))
		switch old := instances[victim]; random.IntN(4) {
		case 0:
			instances = append(instances, f.start(app.Topology, config))
		case 1:
			f.check(old.Close(f.Context()))
			instances[victim] = f.start(app.Topology, config)
		default:
			old.kill()
			instances[victim] = f.start(app.Topology, old.config)
		}
	}

	f.awaitNoLag(app.Sources...)
	got := randomapp.Results{}
	f.readOutput(got.Add)
	f.check(app.Compare(got, want))
}

// inOrder passes all values through one task that depends on their order. An upstream task retries a value while refuse returns true.
func inOrder(refuse func(value string) bool) *streams.Topology {
	t := streams.New("app")
	accepted := streams.TryMapValues(streams.From[string, string](t, "in"), func(v string) (string, error) {
		if refuse != nil && refuse(v) {
			return "", fmt.Errorf("%s is refused", v)
		}
		return v, nil
	})
	accepted.Repartition("one", streams.Partitions(1)).Distinct("seen", time.Millisecond).To("out")
	return t
}

// sendSeconds writes records to a partition of "in", whose keys, values and times are the given seconds.
func (f *fixture) sendSeconds(client *kgo.Client, partition int32, seconds ...int64) {
	f.Helper()
	for _, s := range seconds {
		text := fmt.Append(nil, s)
		r := &kgo.Record{Topic: "in", Partition: partition, Key: text, Value: text, Timestamp: time.Unix(s, 0)}
		f.check(client.ProduceSync(f.Context(), r).FirstErr())
	}
}

func (f *fixture) byPartition(options ...kgo.Opt) *kgo.Client {
	return f.connect(append(options, kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
}

func (f *fixture) hasGaps() bool {
	committed, err := f.admin.FetchOffsets(f.Context(), "app")
	f.check(err)
	return task.HasGaps(map[string]task.Position{"": {Metadata: committed["app-one-repartition"][0].Metadata}})
}

// stallWithGaps starts an application that has processed the seconds 1 and 2, but not the 5 between them. It cannot get past 3.
func (f *fixture) stallWithGaps(c streams.Config) *instance {
	client := f.byPartition()
	f.sendSeconds(client, 0, 1, 5)
	f.sendSeconds(client, 1, 2, 3)
	var released atomic.Bool
	c.OnError = func(streams.Failure) streams.Verdict { return streams.Retry }
	in := f.start(inOrder(func(v string) bool { return v == "3" || (v == "2" && !released.Load()) }), c)
	await.True(f, "the commit of partition 0", func() bool {
		committed, err := f.admin.FetchOffsets(f.Context(), "app")
		return err == nil && committed["in"][0].At == 2
	})
	released.Store(true)
	await.True(f, "gaps", f.hasGaps)
	return in
}

func TestAStopInABacklogKeepsTheOrderAndSaysThatGoingBackIsNotSafe(t *testing.T) {
	bothProtocols(t, func(f *fixture, classic bool) {
		config := streams.Config{Classic: classic, ExactlyOnce: true}
		f.check(f.stallWithGaps(config).Close(f.Context()))
		f.awaitLog(`is not safe: first run this release until it has no lag" app=app tasks=[1_0]`)

		in := f.start(inOrder(nil), config)
		f.expectValues("out", "1", "2", "3", "5")
		f.check(in.Close(f.Context()))
		f.awaitLog("is safe for the tasks of this instance")
		assert.Equal(f, "gaps", f.hasGaps(), false)
	})
}

func TestOffsetOrderContinuesABacklogWithoutRepeatingRecords(t *testing.T) {
	f := newFixture(t)
	f.check(f.stallWithGaps(streams.Config{}).Close(f.Context()))
	f.start(inOrder(nil), streams.Config{MaxTaskIdle: -1})
	f.expectValues("out", "1", "2", "5", "3")
}

func TestAnOpenForeignTransactionHoldsUpNothing(t *testing.T) {
	f := newFixture(t)
	foreign := f.byPartition(kgo.TransactionalID("foreign"), kgo.TransactionTimeout(10*time.Minute))
	f.check(foreign.BeginTransaction())
	f.sendSeconds(foreign, 2, 1)
	client := f.byPartition()
	f.sendSeconds(client, 0, 2, 4)
	f.sendSeconds(client, 1, 3, 5)
	f.start(inOrder(nil), streams.Config{ExactlyOnce: true})
	f.expectValues("out", "2", "3", "4", "5")
}

func TestBrokersWithoutRoomForMergingStillRunTheProgram(t *testing.T) {
	f := newFixture(t, "offset.metadata.max.bytes=20")
	topology := streams.New("app")
	repartitioned := streams.From[string, string](topology, "in").Repartition("one")
	streams.ProcessValues(repartitioned, "copy", func(c *streams.Context[string, string]) func(streams.Record[string, string]) error {
		return func(r streams.Record[string, string]) error {
			c.Emit(r)
			return nil
		}
	}).To("out")
	f.send("in", "a=1")
	f.start(topology, streams.Config{ExactlyOnce: true})
	f.expectValues("out", "1")
	f.awaitLog("raise the brokers' offset.metadata.max.bytes")
}

// silentConn makes an instance look like one of Java, by garbling its announcement that it can merge.
type silentConn struct{ net.Conn }

func (c silentConn) Write(request []byte) (int, error) {
	return io.WriteString(c.Conn, strings.NewReplacer("gregor.merge", "gregor.other", "CanMerge", "CanOther").Replace(string(request)))
}

func TestAGroupMergesOnlyWhileAllMembersCan(t *testing.T) {
	bothProtocols(t, func(f *fixture, classic bool) {
		config := f.stallWithGaps(streams.Config{Classic: classic}).config
		config.Dir = ""
		config.Kafka = []kgo.Opt{kgo.Dialer(func(ctx context.Context, network, addr string) (net.Conn, error) {
			conn, err := new(net.Dialer).DialContext(ctx, network, addr)
			return silentConn{conn}, err
		})}
		old := f.start(inOrder(func(v string) bool { return v == "3" }), config)
		await.True(f, "a task for the old member", func() bool {
			n, _ := old.total("running")
			return n > 0
		})
		f.awaitLog("a member of the group cannot merge")
		f.expectValues("out", "1", "2", "5")
		await.True(f, "no gaps", func() bool { return !f.hasGaps() })

		f.check(old.Close(f.Context()))
		f.awaitLog("all members of the group can merge")
	})
}

func TestAStopWithoutABacklogClosesTheGaps(t *testing.T) {
	f := newFixture(t)
	client := f.byPartition()
	var released atomic.Bool
	refuse := func(v string) bool { return v == "7" || (v == "5" && !released.Load()) }
	in := f.start(inOrder(refuse), streams.Config{CommitEvery: time.Hour, OnError: retryAll})
	f.awaitTasks(in, "running", 5)

	// No task commits. A record that is put straight into the repartition topic lets the reader learn that all have caught up.
	stamp := kgo.RecordHeader{Key: format.StampHeader, Value: format.Stamp{}.Append(nil, format.TopicHash("app-one-repartition"))}
	f.check(client.ProduceSync(f.Context(), &kgo.Record{
		Topic: "app-one-repartition", Key: []byte("3"), Value: []byte("3"), Timestamp: time.Unix(3, 0), Headers: []kgo.RecordHeader{stamp},
	}).FirstErr())
	f.expectValues("out", "3")
	f.sendSeconds(client, 1, 4)
	f.expectValues("out", "3", "4")
	f.sendSeconds(client, 1, 5, 7) // The writer never gets past 7, so only the stop releases 6.
	f.sendSeconds(client, 0, 6)
	f.read("app-one-repartition", func(r *kgo.Record) bool { return string(r.Value) != "6" })
	released.Store(true)
	f.expectValues("out", "3", "4", "5")

	f.check(in.Close(f.Context()))
	assert.Equal(f, "gaps", f.hasGaps(), false)
	f.expectValues("out", "3", "4", "5", "6")
}

func TestATaskWithoutAPartitionOfAMergedTopicDoesNotWaitForIt(t *testing.T) {
	f := newFixture(t)
	f.broker.Topic("other", 1)
	topology := streams.New("app")
	narrow := streams.From[string, string](topology, "other").Repartition("narrow", streams.Partitions(1))
	streams.From[string, string](topology, "in").Merge(narrow).Repartition("all").Distinct("seen", time.Millisecond).To("out")
	f.sendSeconds(f.byPartition(), 3, 1)
	f.start(topology, streams.Config{})
	f.expectValues("out", "1")
}

func TestATaskWithoutRecordsDoesNotHoldUpAWholeBacklog(t *testing.T) {
	f := newFixture(t)
	var released atomic.Bool
	topology := streams.New("app")
	accepted := streams.TryMapValues(streams.From[string, string](topology, "in"), func(v string) (string, error) {
		if v == "4" && !released.Load() {
			return "", fmt.Errorf("%s is refused", v)
		}
		return v, nil
	})
	oneKey := streams.SelectKey(accepted, func(_, _ string) string { return "k" }).Repartition("sparse")
	oneKey.Repartition("one", streams.Partitions(1)).Distinct("seen", time.Millisecond).To("out")
	client := f.byPartition()
	f.sendSeconds(client, 0, 1, 3, 4)
	f.sendSeconds(client, 1, 2, 5)

	f.start(topology, streams.Config{OnError: retryAll})
	f.expectValues("out", "1", "2")
	released.Store(true)
	f.expectValues("out", "1", "2", "3", "4", "5")
}
