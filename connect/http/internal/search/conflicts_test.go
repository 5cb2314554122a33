// SPDX-License-Identifier: Apache-2.0

package search

import (
	"net/http"
	"testing"
	"time"

	"gregor/connect"
	"gregor/internal/testing/assert"
)

// withClock stops the sink's time, which then passes only in flushAfter.
func (f *fixture) withClock() *fixture {
	f.sink.(*sinkTask).now = func() time.Time { return time.Unix(1, 0) }
	return f
}

const everything = -1

// flushAfter checks the offset of the first partition that may be committed.
func (f *fixture) flushAfter(d time.Duration, want int64) {
	f.t.Helper()
	s := f.sink.(*sinkTask)
	later := s.now().Add(d)
	s.now = func() time.Time { return later }

	durable, err := s.Flush(f.t.Context(), true)
	assert.NoError(f.t, err)
	got := durable[connect.TopicPartition{Topic: f.name}]
	if durable == nil {
		got = everything
	}
	if got != want {
		f.t.Errorf("the durable offset is %d, want %d", got, want)
	}
}

func (f *fixture) updateAll(times int) {
	for range times {
		f.Must(http.MethodPost, "/"+f.name+"/_refresh", "")
		f.Must(http.MethodPost, "/"+f.name+"/_update_by_query", "")
	}
}

func TestUpdatesByOthersDropNoRecord(t *testing.T) {
	const key = "current version [0]"
	f := newFixture(t, "behavior.on.null.values=delete").withClock()
	f.write(f.records(key, `{"v":1}`, "gone", `{}`))
	f.updateAll(6)
	f.write(f.records(key, `{"v":2}`, "gone", nil, key, `{"v":3}`))
	f.flushAfter(0, 3)

	f.updateAll(1)
	f.flushAfter(quietTime, 3)
	f.updateAll(1)
	f.flushAfter(quietTime, everything)
	f.expect(key + `={"v":3}`)
	f.expectCount("versions_overridden", 2)
}

func TestAConflictEndsWhenItsVersionIsPassed(t *testing.T) {
	f := newFixture(t).withClock()
	f.write(f.records("k", `{"v":1}`))
	f.updateAll(2)
	f.write(f.records("k", `{"v":2}`, "other", `{}`))
	f.flushAfter(0, everything)
	f.expect(`k={"v":2}`, `other={}`)
}

func TestAKeyMovesToABusyPartition(t *testing.T) {
	f := newFixture(t).withClock()
	old := f.records("k", `{"v":1}`)
	old[0].Origin.Partition = 1
	old[0].Offset = 1000
	f.write(old)

	for range 5 {
		f.write(f.records("k", `{}`))
		f.flushAfter(longestDoubt/6, f.offset-1)
	}
	f.write(f.records("k", `{"v":2}`))
	f.flushAfter(longestDoubt/6, everything)
	f.expect(`k={"v":2}`)
}

func TestAReplayEndsInTheLastRecord(t *testing.T) {
	f := newFixture(t)
	records := f.records("k", `{"v":1}`, "k", `{"v":2}`)
	f.write(records)

	for _, halfway := range []func(){
		func() { f.flushAfter(0, 0); f.expect(`k={"v":2}`) },
		func() { f.flushAfter(quietTime, everything) },
	} {
		f.restart()
		f.withClock().write(records[:1])
		halfway()
		f.write(records[1:])
		f.flushAfter(longestDoubt, everything)
		f.expect(`k={"v":2}`)
	}
}

func TestAFormerOwnerOverridesNothing(t *testing.T) {
	f := newFixture(t).withClock()
	records := f.records("k", `{"v":1}`, "k", `{"v":2}`)
	f.write(records[1:])
	f.write(records[:1])
	f.sink.Revoked([]connect.TopicPartition{records[0].Origin})
	f.flushAfter(longestDoubt, everything)
	f.expect(`k={"v":2}`)
}
