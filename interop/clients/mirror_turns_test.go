//go:build interop

// SPDX-License-Identifier: Apache-2.0

package clients

import (
	"errors"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/client/topics"
	"gregor/internal/testing/await"
	"gregor/interop/fixture"
)

// mirrorFlow copies one topic under the default replication policy.
type mirrorFlow struct {
	t              *testing.T
	from, to       site
	topic          string
	partitions     int
	source, target *kgo.Client
	written        int
	makers         []*fixture.Program
}

func newMirrorFlow(t *testing.T, from, to site) *mirrorFlow {
	f := &mirrorFlow{t: t, from: from, to: to, topic: fixture.Name(t, ""), partitions: 3}
	f.source = fixture.Connect(t, from.addr, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.UnknownTopicRetries(-1))
	f.target = fixture.Connect(t, to.addr)
	_, err := kadm.NewClient(f.source).CreateTopic(t.Context(), int32(f.partitions), -1, nil, f.topic)
	fixture.Check(t, err)
	return f
}

func (f *mirrorFlow) copyName() string { return f.from.name + "." + f.topic }

func (f *mirrorFlow) start(m maker, more string) *fixture.Program {
	program := m.start(f.t, f.settings(more), f.to)
	f.makers = append(f.makers, program)
	return program
}

func (f *mirrorFlow) settings(more string) string {
	settings := `clusters=FROM,TO
		FROM.bootstrap.servers=` + f.from.addr + `
		TO.bootstrap.servers=` + f.to.addr + `
		FROM->TO.enabled=true
		FROM->TO.emit.heartbeats.enabled=true
		emit.heartbeats.enabled=false
		heartbeats.replication.enabled=false
		topics=` + f.topic + `
		sync.group.offsets.enabled=true
		TO.offset.flush.interval.ms=200
		TO.scheduled.rebalance.max.delay.ms=0
		offset.storage.partitions=1
		status.storage.partitions=1
		replication.factor=1
		` + more + "\n"
	for topic := range strings.FieldsSeq("checkpoints.topic heartbeats.topic offset-syncs.topic offset.storage status.storage config.storage") {
		settings += topic + ".replication.factor=1\n"
	}
	for _, work := range []string{"refresh.topics", "refresh.groups", "emit.checkpoints", "sync.group.offsets"} {
		settings += work + ".interval.seconds=1\n"
	}
	return strings.NewReplacer("FROM", f.from.name, "TO", f.to.name).Replace(settings)
}

func (f *mirrorFlow) await(what string, condition func() (bool, string)) {
	f.t.Helper()
	await.Until(f.t, what, func() (bool, string) {
		holds, state := condition()
		for _, m := range f.makers {
			log := m.Stderr.String()
			state += "\n" + log[max(0, len(log)-3000):]
		}
		return holds, state
	})
}

// write sends the next numbers to each partition, with a header.
func (f *mirrorFlow) write(each int) {
	var records []*kgo.Record
	for i := range each * f.partitions {
		number := []byte(strconv.Itoa(f.written))
		headers := []kgo.RecordHeader{{Key: "h", Value: number}}
		records = append(records, &kgo.Record{Topic: f.topic, Partition: int32(i % f.partitions), Value: number, Headers: headers})
		f.written++
	}
	fixture.Check(f.t, f.source.ProduceSync(f.t.Context(), records...).FirstErr())
}

// read returns the committed records of a topic of the target, or none while they cannot be read.
func (f *mirrorFlow) read(topic string) (all []*kgo.Record) {
	if _, err := topics.Describe(f.t.Context(), f.target, topic, false); err != nil {
		return nil
	}
	err := topics.ScanStable(f.t.Context(), f.target, topic, map[int32]int64{}, func(records []*kgo.Record) error {
		all = append(all, records...)
		return nil
	})
	if err != nil {
		return nil
	}
	return all
}

// awaitCopies returns how often the target has each number, when it has all.
func (f *mirrorFlow) awaitCopies() (copies map[string]int) {
	f.t.Helper()
	f.await("all records are copied", func() (bool, string) {
		copies = map[string]int{}
		for _, r := range f.read(f.copyName()) {
			if len(r.Headers) == 1 && string(r.Headers[0].Value) == string(r.Value) {
				copies[string(r.Value)]++
			}
		}
		return len(copies) == f.written, fmt.Sprintf("%d of %d", len(copies), f.written)
	})
	return copies
}

// commitAtEnd moves a group to the end of the source's topic.
func (f *mirrorFlow) commitAtEnd(group string) {
	f.t.Helper()
	admin := kadm.NewClient(f.source)
	fixture.Check(f.t, await.Success(await.Limit, func() error {
		ends, err := admin.ListEndOffsets(f.t.Context(), f.topic)
		if err != nil || ends.Error() != nil {
			return errors.Join(err, ends.Error())
		}
		return admin.CommitAllOffsets(f.t.Context(), group, ends.Offsets())
	}))
}

// awaitAtEnd waits until a group is at the end of the copy.
func (f *mirrorFlow) awaitAtEnd(group string) {
	f.t.Helper()
	admin := kadm.NewClient(f.target)
	f.await("group "+group+" is at the end of the copy", func() (bool, string) {
		ends, err := admin.ListEndOffsets(f.t.Context(), f.copyName())
		committed, _ := admin.FetchOffsets(f.t.Context(), group) // After an error no partition is at its end.
		atEnd := 0
		ends.Each(func(end kadm.ListedOffset) {
			if o, ok := committed.Lookup(end.Topic, end.Partition); ok && o.At == end.Offset {
				atEnd++
			}
		})
		return atEnd == f.partitions, fmt.Sprint(committed, ends, err)
	})
}

// shapes returns the distinct keys of this flow in one of the target's topics, each with the size of its value.
func (f *mirrorFlow) shapes(topic string) map[string]bool {
	shapes := map[string]bool{}
	for _, r := range f.read(topic) {
		if strings.Contains(string(r.Key), f.from.name) {
			shapes[fmt.Sprintf("%q %d", r.Key, len(r.Value))] = true
		}
	}
	return shapes
}

// awaitHeartbeat waits for one more heartbeat, so that each maker has written some.
func (f *mirrorFlow) awaitHeartbeat() {
	count := func() (n int) {
		for _, r := range f.read("heartbeats") {
			n += strings.Count(string(r.Key), f.from.name)
		}
		return n
	}
	before := count()
	f.await("a heartbeat", func() (bool, string) { return count() > before, "" })
}

// takeTurns lets each maker continue with the positions and the offset syncs of the one before.
func takeTurns(t *testing.T, from, to site, makers ...maker) {
	f := newMirrorFlow(t, from, to)
	prompt, late := fixture.Name(t, "prompt"), fixture.Name(t, "late")
	f.commitAtEnd(prompt)
	f.commitAtEnd(late)
	var before map[string]int
	for turn, m := range makers {
		f.commitAtEnd(late)
		program := f.start(m, "")
		if turn > 0 {
			f.awaitAtEnd(late) // Only the previous maker has written offset syncs for these records.
		}
		f.write(150)
		copies := f.awaitCopies()
		for number, count := range before {
			if copies[number] != count {
				t.Fatalf("turn %d: the target has record %s %d times, want %d as before", turn, number, copies[number], count)
			}
		}
		f.commitAtEnd(prompt)
		f.awaitAtEnd(prompt)
		f.awaitHeartbeat()
		_ = program.Stop(await.Limit) // Both makers end with the status of the signal.
		before = f.awaitCopies()
	}
	for topic, want := range map[string]int{"heartbeats": 1, from.name + ".checkpoints.internal": 2 * f.partitions} {
		if got := f.shapes(topic); len(got) != want {
			t.Errorf("%s has the keys and sizes %v, want %d that both makers share", topic, got, want)
		}
	}
	keys := map[string]bool{}
	for _, r := range f.read("mm2-offsets." + from.name + ".internal") {
		keys[string(r.Key)] = true
	}
	if want := 3*f.partitions + 1; len(keys) != want { // These are those of the topic, of two groups and of the heartbeats.
		t.Errorf("the positions have the keys %v, want %d that both makers share", keys, want)
	}
}

// shareFlow runs both makers in one group, with exactly-once. The second one needs the first to fence and to store tasks.
func shareFlow(t *testing.T, from, to site, leader, follower maker) {
	f := newMirrorFlow(t, from, to)
	start := func(m maker) (*fixture.Program, string) {
		address := fixture.FreeAddr(t)
		return f.start(m, `tasks.max=4
			TO.exactly.once.source.support=enabled
			FROM.consumer.isolation.level=read_committed
			dedicated.mode.enable.internal.rest=true
			listeners=http://`+address), address
	}
	first, _ := start(leader)
	f.write(50)
	f.awaitCopies()
	_, address := start(follower)
	followerTasks := func() (n int) {
		for _, r := range f.read("mm2-status." + from.name + ".internal") {
			isTask := strings.HasPrefix(string(r.Key), "status-task-MirrorSourceConnector")
			if isTask && strings.Contains(string(r.Value), `"RUNNING"`) && strings.Contains(string(r.Value), address) {
				n++
			}
		}
		return n
	}
	f.await("the follower runs a task", func() (bool, string) { return followerTasks() > 0, "" })

	f.partitions++
	_, err := kadm.NewClient(f.source).UpdatePartitions(t.Context(), f.partitions, f.topic)
	fixture.Check(t, err)
	f.await("the copy has the new partition", func() (bool, string) {
		described, err := topics.Describe(t.Context(), f.target, f.copyName(), false)
		return len(described.Partitions) == f.partitions, fmt.Sprint(err)
	})
	f.source = fixture.Connect(t, from.addr, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.UnknownTopicRetries(-1))
	f.write(50)
	f.awaitCopies()
	f.write(50)
	first.Kill()
	f.write(50)
	copies := f.awaitCopies()
	maps.DeleteFunc(copies, func(_ string, count int) bool { return count == 1 })
	if len(copies) > 0 {
		t.Errorf("these records were copied more than once: %v", copies)
	}
}
