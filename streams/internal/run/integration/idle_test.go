// SPDX-License-Identifier: Apache-2.0

package integration_test

import (
	"sync/atomic"
	"testing"
	"time"

	"gregor/internal/testing/await"
	"gregor/streams"
)

// stalling passes a stream on, but fails at the value "stall" until released is set. With retryAll that stalls one task.
type stalling struct {
	released atomic.Bool
	attempts atomic.Int64
}

func retryAll(streams.Failure) streams.Verdict { return streams.Retry }

// topology counts all records in hourly windows behind a repartition.
func (s *stalling) topology() *streams.Topology {
	t := streams.New("app")
	in := streams.From[string, string](t, "in").Peek(func(_, v string) {
		if v == "stall" && !s.released.Load() {
			s.attempts.Add(1)
			panic("stalled")
		}
	})
	all := streams.GroupBy(in, func(_, _ string) string { return "all" })
	writeCounts(streams.InWindows(all, streams.Tumbling(time.Hour).OnClose()).Count("hourly"), "")
	return t
}

func TestTheClockClosesNoWindowDuringAnUpstreamBacklog(t *testing.T) {
	bothProtocols(t, func(f *fixture, classic bool) {
		f.broker.Topic("late", 1)
		at := daysAgo(3)
		for _, value := range []string{"a", "stall", "b"} {
			f.sendDated("in", value, at)
		}

		var s stalling
		f.start(s.topology(), streams.Config{
			Classic: classic, ExactlyOnce: classic, OnError: retryAll, CloseIdleAfter: 50 * time.Millisecond, LateTopic: "late",
		})
		await.True(f, "a stall of many idle periods", func() bool { return s.attempts.Load() >= 4 })
		s.released.Store(true)
		f.expectValues("out", "3")

		f.sendDated("in", "too late", at)
		f.expectValues("late", "too late")
	})
}

func TestOptionsForLateRecordsAreChecked(t *testing.T) {
	f := newFixture(t)
	for want, config := range map[string]streams.Config{
		"reads its LateTopic":     {LateTopic: "in"},
		"LateTopic must have":     {LateTopic: "too late"},
		"CloseIdleAfter must be ": {CloseIdleAfter: 30},
	} {
		_, err := f.tryStart(hourlyCounts(), config)
		f.expectError(err, want)
	}
}
