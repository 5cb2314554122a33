// SPDX-License-Identifier: Apache-2.0

package task

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"gregor/internal/testing/assert"
	"gregor/streams/internal/format"
	"gregor/streams/internal/plan"
)

// openMerge returns a task that passes the records of the topics "a" and "b" to receive.
func openMerge(t *testing.T, c Config, receive func(*Task)) *Task {
	a, b := &plan.Node{Source: &plan.Topic{Name: "a"}}, &plan.Node{ID: 1, Source: &plan.Topic{Name: "b"}}
	merge := &plan.Node{ID: 2, Name: "merge", Parents: []*plan.Node{a, b}}
	source := func(task *Task, _ string) Source {
		return Source{
			Decode:  func(r *Record) int64 { return r.Time },
			Forward: func() { task.Try(merge, func() { receive(task) }) },
		}
	}

	c.Context = t.Context()
	program := &Program{plan.New("app", []*plan.Node{a, b, merge}, nil), map[*plan.Node]func(*Task, string) Source{a: source, b: source}}
	task := assert.Must(Open(program, c, 0))
	t.Cleanup(task.Close)
	return task
}

func TestTheOrderOfTwoInputs(t *testing.T) {
	for name, c := range map[string]struct {
		a, b      []int64
		bIsBehind bool
		maxIdle   int64
		want      string
	}{
		"the earlier record goes first":      {a: []int64{1, 4}, b: []int64{2, 3}, want: "a1 b2 b3 a4"},
		"a partition keeps its own order":    {a: []int64{5, 1}, b: []int64{3}, want: "b3 a5 a1"},
		"an input that is behind is awaited": {a: []int64{1, 4}, b: []int64{2}, bIsBehind: true, want: "a1 b2"},
		"a negative MaxIdle never waits":     {a: []int64{1, 4}, b: []int64{2}, bIsBehind: true, maxIdle: -1, want: "a1 b2 a4"},
		"MaxIdle waits for an idle input":    {a: []int64{1, 4}, b: []int64{2}, maxIdle: 100, want: "a1 b2"},
	} {
		var got []string
		task := openMerge(t, Config{MaxIdle: c.maxIdle}, func(task *Task) {
			got = append(got, fmt.Sprint(task.Current().Topic, task.Current().Time))
		})
		for topic, times := range map[string][]int64{"a": c.a, "b": c.b} {
			for offset, at := range times {
				task.Input(topic).Add(Record{Offset: int64(offset), Time: at})
			}
		}
		task.Input("b").Behind = c.bIsBehind

		_, err := task.Process(1000, 10)
		assert.Result(t, name, strings.Join(got, " "), err, c.want)
	}
}

func TestWhatBecomesOfAFailedRecord(t *testing.T) {
	always := func(v Verdict) func(Failure) Verdict { return func(Failure) Verdict { return v } }
	for name, c := range map[string]struct {
		policy Policy
		want   string
	}{
		"no policy":                {Policy{}, "error: set Config.DeadLetter or Config.OnError"},
		"a dead letter topic":      {Policy{DeadLetter: "dead"}, "position 8, sent to [dead]"},
		"OnError drops it":         {Policy{DeadLetter: "dead", OnError: always(Drop)}, "position 8, sent to []"},
		"OnError retries it":       {Policy{OnError: always(Retry)}, "position 7, sent to []"},
		"a letter without a topic": {Policy{OnError: always(DeadLetter)}, "error: names no topic"},
	} {
		var sent []string
		config := Config{Policy: c.policy, Send: func(o *Output) { sent = append(sent, o.Topic) }}
		task := openMerge(t, config, func(*Task) { Raise(Processing, errors.New("bad record")) })
		task.Input("a").Add(Record{Offset: 7, Time: 1})

		_, err := task.Process(1000, 10)
		assert.Result(t, name, fmt.Sprintf("position %d, sent to %v", task.Positions()["a"].Offset, sent), err, c.want)
	}
}

func TestWhenAStoreMayContinue(t *testing.T) {
	minute, hour := plan.Shape{Kind: plan.TimeWindows, Size: 60_000}, plan.Shape{Kind: plan.TimeWindows, Size: 3_600_000}
	for name, c := range map[string]struct {
		marks        map[string]int64
		changelogEnd int64
		want         string
	}{
		"a new store":               {nil, 0, ""},
		"the same windows":          {map[string]int64{"s/f": formOf(minute) | formLogged}, 5, ""},
		"a store that never wrote":  {map[string]int64{"s/f": formOf(minute)}, 0, ""},
		"windows of another size":   {map[string]int64{"s/f": formOf(hour)}, 5, "error: had windows of 1h0m0s, and now has windows of 1m0s"},
		"the changelog was deleted": {map[string]int64{"s/f": formOf(minute) | formLogged}, 0, "error: was deleted after the last commit"},
	} {
		committed := map[string]Position{"a": {Metadata: format.OffsetMetadata{Marks: c.marks}.String()}}
		assert.Result(t, name, "", CheckStore(&plan.Store{Name: "s", Shape: minute}, committed, c.changelogEnd), c.want)
	}
}
