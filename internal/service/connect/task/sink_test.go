// SPDX-License-Identifier: Apache-2.0

package task_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"gregor/connect"
	"gregor/connect/connecttest"
	"gregor/internal/service/connect/task"
)

func TestSinkKilledAtEveryCall(t *testing.T) {
	for _, exact := range []string{"false", "true"} {
		t.Run("exact="+exact, func(t *testing.T) {
			if testing.Short() && exact == "true" {
				t.Skip("one mode is enough for -short")
			}
			f := newFixture(t, "consumer.max.poll.records=2 offset.flush.interval.ms=10")
			f.Produce("t", "a", "b", "c", "d", "e")
			f.KillAtEveryCall(func(name string) connecttest.Round {
				f.out = new(list)
				return connecttest.Round{
					Config: properties(sink, "name="+name, "exact="+exact),
					Done:   func() bool { return slices.Contains(f.out.all(), "e") },
					Check: func() {
						got := f.out.all()
						if exact == "false" {
							got = slices.Compact(slices.Sorted(slices.Values(got)))
						}
						f.equal(got, "[a b c d e]")
					},
				}
			})
		})
	}
}

func TestSinkCommitsOnlyWhatIsDurable(t *testing.T) {
	f := newFixture(t)
	f.Produce("t", "a", "b")
	h := f.start(sink, "lazy=true")
	f.awaitRecords(h, 2)
	f.Await("a commit", func() bool { return len(f.offsets(sink)) > 0 })
	f.equal(f.offsets(sink), "[map[kafka_offset:0]]")
	h.SetPaused(true)
	f.awaitState(h, task.Paused)
	f.Produce("t", "c")
	f.equal(f.offsets(sink), "[map[kafka_offset:2]]")
	h.SetPaused(false)
	f.awaitRecords(h, 3)
	h.Stop()
	f.equal(f.out, "a,b,c")

	alter := func(offset any) error {
		return f.rt().AlterOffsets(t.Context(), "c", properties(sink), []connect.Position{
			{Partition: map[string]any{"kafka_topic": "t", "kafka_partition": "0"}, Offset: map[string]any{"kafka_offset": offset}}})
	}
	f.equal(errors.Is(alter(-4), task.ErrInvalidOffsets), "true")
	f.Await("an empty group", func() bool { return alter(1) == nil })
	f.equal(f.offsets(sink), "[map[kafka_offset:1]]")
	f.check(f.rt().ResetOffsets(t.Context(), "c", properties(sink)))
	f.equal(f.offsets(sink), "[]")
}

func TestRebalanceFlushesFirst(t *testing.T) {
	f := newFixture(t)
	const both = sink + " lazy=true topics= topics.regex=t(?!x).*"
	for _, topic := range []string{"t1", "t2", "tx"} {
		f.Produce(topic, topic)
	}
	first := f.start(both)
	f.awaitRecords(first, 2)
	second := f.startSpec(task.Spec{Index: 1}, both)
	f.Await("the flush", func() bool { return len(f.out.all()) == 2 })
	first.Stop()
	f.Produce("t1", "u1")
	f.Produce("t2", "u2")
	f.awaitRecords(second, 2)
	second.Stop()
	f.equal(slices.Sorted(slices.Values(f.out.all())), "[t1 t2 u1 u2]")
}

func TestSinkDeadLettersAndReplay(t *testing.T) {
	f := newFixture(t)
	f.Produce("t", "1", "{", "2", "3")
	h := f.start(sink, tolerant, "refuse=2 value.converter=JsonConverter value.converter.schemas.enable=false")
	f.awaitText(f.out, "1,3")
	f.equal(f.Values("dead"), "[{ 2]")
	f.equal(f.deadLetterHeaders("stage"), "[VALUE_CONVERTER TASK_PUT]")
	f.equal(f.deadLetterHeaders("offset"), "[1 2]")

	registry := prometheus.NewRegistry()
	f.check(registry.Register(f.rt()))
	families, err := registry.Gather()
	f.check(err)
	gauges := map[string]float64{}
	for _, family := range families {
		gauges[family.GetName()] = family.GetMetric()[0].GetGauge().GetValue()
	}
	f.equal(gauges["kafka_connect_task_error_total_records_skipped"], "2")
	h.Stop()

	f.equal(f.replay(task.ReplayOptions{}, sink, tolerant, "topics=other"), "{map[] 0 2}")
	f.equal(f.replay(task.ReplayOptions{From: 1}, sink, tolerant), "{map[t:1] 0 0}")
	f.equal(f.replay(task.ReplayOptions{Execute: true}, sink, tolerant), "{map[t:2] 0 0}")
	f.Produce("t", "end")
	f.start(sink)
	f.awaitText(f.out, "1,3,{,2,end")
	f.start(sink, "name=bystander")
	f.awaitText(f.out, "end,1,{,2,3,end")
}

func TestOffsetWaitsForTheDeadLetter(t *testing.T) {
	f := newFixture(t)
	f.broker.Topic("dead", 1, "cleanup.policy=compact") // refuses records without a key
	f.Produce("t", "x", "1")
	f.start(sink, tolerant, numeric, "gregor.restart=never")
	f.awaitText(&f.traces, "FAILED dead-letter topic")
	f.equal(f.offsets(sink), "[]")
}

func TestRestartsAtABadSinkRecordRepeatNothing(t *testing.T) {
	f := newFixture(t)
	f.Produce("t", "a", "b", "c")
	f.start(sink, stubborn, "refuse=b")
	f.awaitText(&f.traces, "attempt 4 at")
	f.awaitText(&f.traces, "offset 1 of t-0")
	f.equal(f.out, "a")
}

func TestSinkRetriesAndSaysWhy(t *testing.T) {
	f := newFixture(t)
	f.down.Store(true)
	f.Produce("t", "a", "b")
	h := f.start(sink)
	f.Await("the reason", func() bool { return h.Status().Waiting == "retrying: target is down" })
	h.SetPaused(true)
	f.awaitState(h, task.Paused)
	f.down.Store(false)
	h.SetPaused(false)
	f.awaitText(f.out, "a,b")
	f.equal(h.Status().Restarts, "0")
}

func TestHangingWriteIsAbandoned(t *testing.T) {
	f := newFixture(t, "task.shutdown.graceful.timeout.ms=50")
	f.Produce("t", "hang")
	f.start(sink, "gregor.task.timeout.ms=200")
	f.Await("a second attempt to get the partition", func() bool { return strings.Count(f.traces.String(), "Write took longer than") >= 2 })
	f.awaitText(&f.log, "abandoning")
}
