// SPDX-License-Identifier: Apache-2.0

package task

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"gregor/connect"
)

func TestWhatStallsATask(t *testing.T) {
	failedRead := func(a *attempt, took, delay time.Duration) {
		time.Sleep(took)
		a.waits.change(func(all *failureStreaks) { all.read.noteRead("refused", took, delay, time.Now()) })
		time.Sleep(delay)
	}
	failedCalls := func(a *attempt, seconds int) {
		for i := range seconds {
			a.waits.set(waitRetry, fmt.Sprint("refused at ", i))
			time.Sleep(time.Second)
		}
	}

	for _, c := range []struct {
		name, want string
		events     func(*attempt)
	}{
		{"it is idle", "", func(a *attempt) { a.waits.begin(waitInput, "new data"); time.Sleep(time.Hour) }},
		{"it collects records for a file", "", func(a *attempt) { a.Waiting("collecting"); time.Sleep(time.Hour) }},
		{"its target restarts", "", func(a *attempt) { failedCalls(a, 14) }},
		{"its target stays away", "refused at 14", func(a *attempt) { failedCalls(a, 60) }},
		{"the error has changed", "refused at 74", func(a *attempt) { failedCalls(a, 90) }},
		{"its target is back", "", func(a *attempt) { failedCalls(a, 60); a.waits.set(waitRetry, "") }},
		{"Kafka takes no records", "waiting for Kafka", func(a *attempt) { a.waits.begin(waitKafka, "Kafka"); time.Sleep(time.Minute) }},
		{"Kafka has taken them", "", func(a *attempt) { a.waits.begin(waitKafka, "Kafka")(); time.Sleep(time.Minute) }},
		{"one read has failed, and the next waits for data", "", func(a *attempt) {
			failedRead(a, time.Hour, time.Second)
			time.Sleep(time.Minute)
		}},
		{"reads time out", "refused", func(a *attempt) {
			failedRead(a, 30*time.Second, time.Second)
			failedRead(a, 30*time.Second, time.Second)
			time.Sleep(29 * time.Second)
		}},
		{"the source is back, and has no data", "", func(a *attempt) { failedRead(a, 0, time.Minute); time.Sleep(11 * time.Second) }},
		{"two failures are hours apart", "", func(a *attempt) { failedRead(a, 0, time.Second); failedRead(a, time.Hour, time.Second) }},
		{"a file is unreadable", "denied", func(a *attempt) { connect.Blocked(a, errors.New("denied")); time.Sleep(time.Minute) }},
		{"it is readable again", "", func(a *attempt) {
			connect.Blocked(a, errors.New("denied"))
			time.Sleep(time.Minute)
			connect.Blocked(a, nil)
		}},
	} {
		synctest.Test(t, func(t *testing.T) {
			a := &attempt{}
			c.events(a)
			if got := a.waits.stall(time.Now()); got.Obstacle != c.want || got.Since.IsZero() != (c.want == "") {
				t.Errorf("%s: stall %+v, want the obstacle %q", c.name, got, c.want)
			}
		})
	}
}

// partialSink takes some time for each Write, delivers some records, and asks for a retry.
type partialSink struct {
	connect.SinkTask
	took, pause     time.Duration
	step, delivered int64
}

func (s *partialSink) Write(context.Context, []connect.Record) error {
	time.Sleep(s.took)
	s.delivered += s.step
	return connect.RetryAfter(errors.New("later"), s.pause)
}

func (s *partialSink) Durable() map[connect.TopicPartition]int64 {
	return map[connect.TopicPartition]int64{{}: s.delivered}
}

func TestSinkThatAdvancesBetweenRetriesIsNotStalled(t *testing.T) {
	records := make([]connect.Record, 1000)
	for i := range records {
		records[i].Offset = int64(i)
	}

	for _, c := range []struct {
		name string
		sink partialSink
		// want is the second from which the task is stalled; 0 is never.
		want int
	}{
		{"the target limits the rate", partialSink{pause: time.Second, step: 2}, 0},
		{"the target asks for long pauses", partialSink{pause: time.Minute, step: 2}, 0},
		{"the target is slow", partialSink{took: time.Minute, pause: time.Millisecond, step: 2}, 0},
		{"the target refuses", partialSink{pause: time.Second}, 15},
		{"the target has taken some records, and then refuses", partialSink{pause: time.Second, delivered: 5}, 16},
		{"the target never responds", partialSink{took: 30 * time.Second, pause: time.Second}, 61},
	} {
		synctest.Test(t, func(t *testing.T) {
			h := (&Runtime{}).newHandle(Spec{}, slog.New(slog.DiscardHandler))
			settings := &configured{rt: h.rt, config: connect.Config{taskTimeout: "300000"}}
			a := &attempt{configured: settings, handle: h, stats: &h.stats, log: h.log}
			a.ctx, a.fail = context.WithCancelCause(t.Context())
			a.stopping = a.ctx
			go (&writer{attempt: a, sink: &c.sink}).write(records)

			got := 0
			for second := 1; second <= 200 && got == 0; second++ {
				time.Sleep(time.Second)
				synctest.Wait()
				if !a.waits.stall(time.Now()).Since.IsZero() {
					got = second
				}
			}
			if got != c.want {
				t.Errorf("%s: stalled from second %d, want %d", c.name, got, c.want)
			}

			a.fail(errStopped)
			time.Sleep(time.Hour)
		})
	}
}
