// SPDX-License-Identifier: Apache-2.0

package crashtest

import (
	"fmt"
	"io"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker/brokertest"
	"gregor/connect"
	"gregor/connect/connecttest"
	"gregor/connect/mirror"
	"gregor/internal/service/connect/task"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/internal/testing/process"
)

// site is one cluster of a flow.
type site struct {
	*brokertest.Broker
	t      *testing.T
	client *kgo.Client
	admin  *kadm.Client
}

func newSite(t *testing.T, options ...brokertest.Option) *site {
	options = append(options, brokertest.Log(io.Discard), brokertest.Override("offsets.topic.num.partitions=1"),
		brokertest.Override("transaction.state.log.num.partitions=1"), brokertest.Override("group.initial.rebalance.delay.ms=0"))
	s := &site{Broker: brokertest.Start(t, options...), t: t}
	s.client = s.connect()
	s.admin = kadm.NewClient(s.client)
	return s
}

func (s *site) connect(options ...kgo.Opt) *kgo.Client {
	cl, err := kgo.NewClient(append(options, kgo.SeedBrokers(s.Addr()), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerLinger(0), kgo.MetadataMinAge(10*time.Millisecond))...)
	assert.NoError(s.t, err)
	s.t.Cleanup(cl.Close)
	return cl
}

// write sends each word to partition 0. A client of its own does not mind a topic that was created again.
func (s *site) write(topic, words string) {
	s.t.Helper()
	writeTo(s.t, s.connect(), topic, words)
}

func writeTo(t *testing.T, cl *kgo.Client, topic, words string) {
	t.Helper()
	for word := range strings.FieldsSeq(words) {
		assert.NoError(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: []byte(word)}).FirstErr())
	}
}

func (s *site) commit(group, topic string, offset int64) {
	s.t.Helper()
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: topic, At: offset, LeaderEpoch: -1, Metadata: "note"})
	assert.NoError(s.t, await.Success(await.Limit, func() error { return s.admin.CommitAllOffsets(s.t.Context(), group, offsets) }))
}

// flow is a worker in the cluster B, and the cluster A that its connectors copy from.
type flow struct {
	*connecttest.Harness
	t              *testing.T
	source, target *site
	options        task.Options
	log            process.Output
}

func newFlow(t *testing.T) *flow {
	f := &flow{t: t, source: newSite(t), target: newSite(t)}
	f.Harness = connecttest.New(t, f.target.Addr(), mirror.Plugins()...)
	f.options = task.Options{Plugins: mirror.Plugins(), Worker: f.Worker, Log: slog.New(slog.NewTextHandler(&f.log, nil))}
	f.source.Topic("t", 1)
	return f
}

// config returns a connector whose rounds follow each other at once.
func (f *flow) config(class string, pairs ...string) connect.Config {
	c := connect.Config{"name": class, "connector.class": class, "source.cluster.bootstrap.servers": f.source.Addr()}
	const defaults = `source.cluster.alias=A target.cluster.alias=B replication.factor=1 offset-syncs.topic.replication.factor=1
		checkpoints.topic.replication.factor=1 heartbeats.topic.replication.factor=1 refresh.topics.interval.seconds=0
		sync.topic.configs.interval.seconds=0 refresh.groups.interval.seconds=0 emit.checkpoints.interval.seconds=0
		sync.group.offsets.interval.seconds=0 emit.heartbeats.interval.seconds=0 consumer.poll.timeout.ms=0
		gregor.restart.backoff.ms=50 gregor.restart.backoff.max.ms=50 errors.retry.delay.max.ms=50 `
	for pair := range strings.FieldsSeq(defaults + strings.Join(pairs, " ")) {
		name, value, _ := strings.Cut(pair, "=")
		c[name] = value
	}
	return c
}

func (f *flow) runtime() *task.Runtime {
	rt, err := task.NewRuntime(f.options)
	assert.NoError(f.t, err)
	f.t.Cleanup(rt.Close)
	return rt
}

func (f *flow) run(c connect.Config) (stop func()) {
	f.t.Helper()
	return f.runOn(f.runtime(), c)
}

func (f *flow) runOn(rt *task.Runtime, c connect.Config) (stop func()) {
	f.t.Helper()
	local, err := rt.StartLocal(c, connect.LatestBehaviour(), func(string, task.Status) {})
	assert.NoError(f.t, err)
	f.t.Cleanup(local.Stop)
	return local.Stop
}

func (f *flow) awaitEqual(what, want string, get func() any) {
	f.t.Helper()
	await.Until(f.t, what+" is "+want, func() (bool, string) {
		got := fmt.Sprint(get())
		return got == want, got + "\n" + f.lastLines()
	})
}

func (f *flow) awaitCopy(words string) {
	f.t.Helper()
	f.awaitEqual("the copy", words, func() any { return strings.Join(f.Values("A.t"), " ") })
}

// awaitSyncs waits for offset syncs that are kept in the target.
func (f *flow) awaitSyncs(count int) {
	f.t.Helper()
	f.awaitEqual("the number of offset syncs", fmt.Sprint(count), func() any { return len(f.Records("mm2-offset-syncs.A.internal")) })
}

// awaitLog waits for a line that has all the parts.
func (f *flow) awaitLog(parts ...string) {
	f.t.Helper()
	await.Until(f.t, fmt.Sprintf("the log has %q", parts), func() (bool, string) {
		for line := range strings.Lines(f.log.String()) {
			found := 0
			for _, part := range parts {
				found += min(strings.Count(line, part), 1)
			}
			if found == len(parts) {
				return true, ""
			}
		}
		return false, f.lastLines()
	})
}

func (f *flow) lastLines() string {
	text := f.log.String()
	return text[max(0, len(text)-2000):]
}

func (f *flow) groupInTarget(group string) any {
	offsets, _ := f.target.admin.FetchOffsets(f.t.Context(), group) // The coordinator may not exist yet.
	o, _ := offsets.Lookup("A.t", 0)
	return fmt.Sprint(o.At, " ", o.Metadata)
}
