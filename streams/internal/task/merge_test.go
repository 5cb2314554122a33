// SPDX-License-Identifier: Apache-2.0

package task

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"gregor/internal/testing/assert"
	"gregor/streams/internal/format"
	"gregor/streams/internal/merge"
	"gregor/streams/internal/plan"
	"gregor/streams/internal/store"
)

// reader is a task with a store that merges the topic "r".
type reader struct {
	*Task
	spec *plan.Store
	got  []string
	log  strings.Builder
}

// openReader gives the task a mark whose name has markBytes.
func openReader(t *testing.T, writers int32, markBytes int) *reader {
	r, topic := &reader{spec: &plan.Store{Name: "s"}}, &plan.Topic{Name: "r", Repartition: true}
	nodes := []*plan.Node{{Source: &plan.Topic{Name: "in"}, Sink: topic}, {ID: 1, Source: topic, Stores: []*plan.Store{r.spec}}}
	source := func(task *Task, _ string) Source {
		task.State(r.spec)
		task.Mark(strings.Repeat("m", markBytes))
		return Source{
			Decode: func(record *Record) int64 { return record.Time },
			Forward: func() {
				r.got = append(r.got, fmt.Sprint(task.Current().Time, strings.Repeat("h", len(task.Current().Headers))))
			},
		}
	}

	r.Task = assert.Must(Open(&Program{plan.New("app", nodes, nil), map[*plan.Node]func(*Task, string) Source{nodes[1]: source}}, Config{
		Subtopology: 1, Counts: map[string]int32{"in": writers, "r": 1}, Context: t.Context(),
		Log:   slog.New(slog.NewTextHandler(&r.log, nil)),
		Store: func(*plan.Store) store.Reader { return store.NewMemory() },
	}, 0))
	t.Cleanup(r.Close)
	r.SetMerging(true)
	return r
}

func (r *reader) add(stampedFor string, writer int32, offset, at int64) {
	stamp := format.Stamp{Writer: writer}.Append(nil, format.TopicHash(stampedFor))
	r.Input("r").Add(Record{Offset: offset, Time: at, Headers: []Header{{Key: format.StampHeader, Value: stamp}}})
}

// process returns the times of all records so far, with an "h" for each header.
func (r *reader) process() string {
	assert.Must(r.Process(1000, 10_000))
	return strings.Join(r.got, " ")
}

func TestAWaitingTaskNamesItsWriter(t *testing.T) {
	r := openReader(t, 2, 1)
	r.add("r", 0, 0, 30)
	r.add("r", 1, 1, 20)
	assert.Equal(t, "processed", r.process(), "20")
	assert.Equal(t, "wait", fmt.Sprint(r.Waiting()), "{1000 [0_1]}")
	assert.Equal(t, "gaps", HasGaps(r.Positions()), true)
	assert.NoError(t, CheckStore(r.spec, r.Positions(), 1))
	assert.Equal(t, "gaps in a shorter topic", HasGaps(map[string]Position{"r": r.Positions()["r"].Within(1)}), false)

	r.Report(merge.Reports{{Topic: "r"}: {Writers: []merge.Progress{{Clock: 30}, {Clock: 40}}, Fence: 2}})
	assert.Equal(t, "processed", r.process(), "20 30")
	assert.Equal(t, "wait", fmt.Sprint(r.Waiting()), "{0 []}")
	assert.Equal(t, "gaps", HasGaps(r.Positions()), false)
}

func TestAStampThatWasCopiedFromAnotherTopicIsIgnored(t *testing.T) {
	r := openReader(t, 2, 1)
	r.add("earlier", 0, 0, 30)
	r.add("earlier", 1, 1, 20)
	r.add("r", 0, 2, 50)
	r.add("r", 1, 3, 40)
	assert.Equal(t, "processed", r.process(), "30 20 40")
}

func TestAThousandLanesFitIntoTheOffsetMetadataOrGiveWay(t *testing.T) {
	const writers = 1000
	for name, c := range map[string]struct {
		markBytes int
		spacing   int64 // of the offsets
		merges    bool
	}{
		"four million records apart":   {100, 4000, true},
		"a billion records apart":      {100, 1_000_000, false},
		"the marks take half the room": {1500, 1, true},
		"the marks take all the room":  {3047, 1, false},
	} {
		r := openReader(t, writers, c.markBytes)
		for writer := range int32(writers) {
			r.add("r", writer, int64(writer)*c.spacing, int64(writers-writer))
		}
		r.StopWaiting()
		for assert.Must(r.Process(1000, 99)) > 0 {
			if n := len(r.Positions()["r"].Metadata); n > maxMetadata {
				t.Fatalf("%s: the metadata has %d bytes", name, n)
			}
		}
		assert.Equal(t, name+": records", len(r.got), writers)
		assert.Equal(t, name+": the oldest record is first", r.got[0] == "1", c.merges)
		assert.Equal(t, name+": warned", strings.Contains(r.log.String(), "do not fit"), !c.merges)
	}
}
