// SPDX-License-Identifier: Apache-2.0

package inflight

import (
	"math"
	"testing"

	"gregor/internal/testing/assert"
)

// keyedLog is an endless log with batches of 1,000 records, and an ordered window on it.
type keyedLog struct {
	*Window
	keys    int64 // The records have these keys in turn.
	decoded int   // It counts the batches whose keys were read.
	spans   []KeySpan
}

func newKeyedLog(keys int64) *keyedLog {
	l := &keyedLog{Window: newWindow(), keys: keys}
	l.KeepOrder(true)
	return l
}

func (l *keyedLog) take(records int64) []Delivery {
	c := Claim{Holder: worker, Records: records}
	for first, count := l.Next(&c, 0); count > 0; first, count = l.Next(&c, 0) {
		last := first/1000*1000 + 999
		if !l.NeedsKeys(first) {
			l.Acquire(epoch, &c, []Span{{First: first, Last: last}})
			continue
		}

		l.spans = l.spans[:0]
		for at := first; at <= last; at++ {
			l.spans = append(l.spans, KeySpan{First: at, Last: at, Key: LowestHash + Key(at%l.keys)})
		}
		l.decoded++
		l.Learn(l.spans)
	}
	return c.Deliveries
}

func TestAMillionKeysTakeLittleMemory(t *testing.T) {
	t.Parallel()
	l := newKeyedLog(math.MaxInt64)
	l.take(1) // This record is never finished.
	for l.end < 1_000_000 {
		answer(t, l.Window, epoch, l.take(700)[0], Accept)
		if l.KeyBytes() > 256<<10 || len(l.runs) > 3 {
			t.Fatalf("at offset %d: %d bytes and %d runs, want at most 256 KiB and 3", l.end, l.KeyBytes(), len(l.runs))
		}
	}
	assert.Equal(t, "decoded batches", l.decoded, 1000)
}

func TestOneKeyFillsTheWindowAndGoesOn(t *testing.T) {
	t.Parallel()
	l := newKeyedLog(1)
	for offset := range int64(1200) {
		got := l.take(500)
		assert.Equal(t, "deliveries", got, []Delivery{{offset, offset, 1}})
		answer(t, l.Window, epoch, got[0], Accept)
	}

	assert.Equal(t, "decoded batches", l.decoded, 12)
	assert.Equal(t, "the window", l.Deliveries(), Deliveries{Blocked: 10_799, Blocker: Blocker{Offset: 1200, Behind: 10_799}, Full: true})
	assert.Equal(t, "the keys fit into 512 KiB", l.KeyBytes() < 512<<10, true)

	l.Trim(l.end)
	l.Written(l.BeginWrite().Number)
	assert.Equal(t, "bytes without a backlog", l.KeyBytes(), 0)
}

func TestKeysAreBoundedWhileAWriteHangs(t *testing.T) {
	l := newKeyedLog(math.MaxInt64)
	for got := l.take(700); got != nil && l.end < 2*maxEntries; got = l.take(700) {
		assert.NoError(t, l.Acknowledge(epoch, worker, []Ack{{got[0].First, got[0].Last, []AckType{Accept}}}))
	}
	assert.Equal(t, "listed records", len(l.order.records), maxEntries)

	l.Written(l.BeginWrite().Number)
	assert.Equal(t, "deliveries after the write", l.take(1), []Delivery{{maxEntries, maxEntries, 1}})
}

func TestHugeSpansAreLearnedInBoundedSteps(t *testing.T) {
	l := newKeyedLog(1)
	l.Learn([]KeySpan{{Last: 1<<40 - 1, Key: EveryKey, Skip: true}, {First: 1 << 40, Last: 1 << 41, Key: EveryKey}})
	assert.Equal(t, "listed records", len(l.order.records), MaxLearned)

	l.Written(l.BeginWrite().Number)
	assert.Equal(t, "deliveries", l.take(500), []Delivery{{1 << 40, 1 << 40, 1}})
}

func TestKeysFromBeforeAChangeOfTheSettingAreIgnored(t *testing.T) {
	l := newKeyedLog(1)
	l.take(1)
	l.KeepOrder(false)
	l.KeepOrder(true)
	l.Learn([]KeySpan{{First: 1000, Last: 1000, Key: LowestHash}})
	assert.Equal(t, "deliveries while offset 0 is locked", len(l.take(5)), 0)
}
