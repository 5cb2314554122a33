// SPDX-License-Identifier: Apache-2.0

package task

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"gregor/streams/internal/plan"
)

// warnEvery is the least time between two warnings of an operator.
const warnEvery = 60_000

func timeOf(millis int64) time.Time { return time.UnixMilli(millis).UTC() }

// MaxTime is the latest time that a task accepts. It leaves room for thirty times the longest time.Duration, and no
// time is negative, so timers, windows, joins and retention add and subtract their durations without a check for overflow.
//
// Differs from Kafka, which accepts the last 9,000 of the 292 million years too.
const MaxTime = math.MaxInt64 - 1<<48

// Millis returns a time in Unix milliseconds. Unlike Time.UnixMilli it does not wrap around: it stops just beyond ±MaxTime.
func Millis(t time.Time) int64 {
	switch seconds := t.Unix(); {
	case seconds > MaxTime/1000:
		return MaxTime + 1
	case seconds < -MaxTime/1000:
		return -MaxTime - 1
	}
	return t.UnixMilli()
}

// CheckMaxTime fails the record in progress if a time that it brings is beyond MaxTime.
func CheckMaxTime(stage Stage, at int64) {
	if at > MaxTime {
		Raise(stage, fmt.Errorf("its time is beyond %d ms, the latest that a record can have", int64(MaxTime)))
	}
}

func (t *Task) implausible(at int64) bool {
	return at > MaxTime || (t.config.MaxAhead > 0 && at-t.now > t.config.MaxAhead)
}

// checkTime fails a record before it can move stream time far into the future.
func (t *Task) checkTime(at int64) {
	CheckMaxTime(Decoding, at)
	if t.implausible(at) {
		Raise(Decoding, fmt.Errorf("its time %s is more than MaxTimeAhead (%v) ahead of the clock",
			timeOf(at).Format(time.RFC3339), time.Duration(t.config.MaxAhead)*time.Millisecond))
	}
}

// resetImplausibleTime undoes the effect that a record from the future had before the bound was set.
func (t *Task) resetImplausibleTime() {
	if !t.implausible(t.streamTime) {
		return
	}

	problem := "more than MaxTimeAhead ahead of the clock"
	if t.streamTime > MaxTime {
		problem = "beyond the latest that a record can have"
	}
	t.config.Log.Warn("the committed stream time is "+problem+"; it begins anew", t.streamTimeOrigin()...)

	t.timeReset = true
	t.streamTime = -1
	for _, in := range t.inputs {
		in.time = -1
		in.timeOffset = -1
	}
}

// streamTimeOrigin describes the record that has moved stream time last.
func (t *Task) streamTimeOrigin() []any {
	in := slices.MaxFunc(t.inputs, func(a, b *Input) int { return cmp.Compare(a.time, b.time) })
	attributes := []any{
		"partition", t.config.Partition, "stream_time", timeOf(in.time), "moved_by_topic", in.topic, "moved_by_offset", in.timeOffset,
	}
	if len(in.timeKey) > 0 {
		attributes = append(attributes, "moved_by_key", string(in.timeKey))
	}
	return attributes
}

// DropLate is Drop for a record that came after its windows had closed. name is that of the store or join.
func (t *Task) DropLate(n *plan.Node, name string, at int64) {
	t.sendLate(n, name, at)
	t.Drop(n, Late)
	t.stats.Late++
	if !t.mayWarn(n) {
		return
	}
	message := "late records are left out; a longer grace period would include them"
	if t.streamTime > t.now {
		message = "late records are left out, and stream time is ahead of the clock: set Config.MaxTimeAhead and restart"
	}
	if t.idle != nil && *t.idle.time > at {
		message = "late records are left out; a longer grace period or a longer Config.CloseIdleAfter would include them"
	}
	t.warn(n, message, Late, append([]any{"record_time", timeOf(at)}, t.streamTimeOrigin()...)...)
}

// DropTombstone is Drop for a tombstone for which an operator cannot compute a new key.
func (t *Task) DropTombstone(n *plan.Node) {
	t.Drop(n, NullValue)
	if _, warned := t.warned[n]; !warned {
		t.warn(n, "tombstones are dropped, because the function cannot receive them; with values that are pointers it can",
			NullValue, "partition", t.config.Partition)
	}
}

func (t *Task) mayWarn(n *plan.Node) bool {
	last, warned := t.warned[n]
	return !warned || t.now-last >= warnEvery
}

func (t *Task) warn(n *plan.Node, message, reason string, attributes ...any) {
	t.warned[n] = t.now
	t.config.Log.Warn(message, append([]any{
		"operator", n.Name, "site", n.Site, "records", t.stats.Dropped[Dropped{n.Name, reason}],
		"topic", t.current.Topic, "offset", t.current.Offset,
	}, attributes...)...)
}

// Ages sums up how far the times of processed records were behind the clock, in milliseconds.
type Ages struct{ Records, Sum, Max int64 }

// TakeAges returns the ages of the records since its last call.
func (t *Task) TakeAges() Ages {
	ages := t.ages
	t.ages = Ages{}
	return ages
}
