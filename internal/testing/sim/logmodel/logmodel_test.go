// SPDX-License-Identifier: Apache-2.0

package logmodel

import (
	"errors"
	"math"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

// example returns a log with these records, of which each has the time of its offset:
//
//	0 a=0   1 b=1 (aborted)   2 abort   3 a=3   4 c=4 (committed)   5 commit   6 c=tombstone   7 d=7 (open)
func example() *Log {
	aborted, committed, open := &Txn{Producer: 7, Decided: 1}, &Txn{Producer: 7, Commit: true, Decided: 2}, &Txn{Producer: 8, Commit: true}
	record := func(offset byte, key string, txn *Txn) Record {
		return Record{Time: int64(offset), Key: []byte(key), Value: []byte{offset}, Txn: txn}
	}
	l := &Log{}
	l.Append(record(0, "a", nil), record(1, "b", aborted), Record{Txn: aborted, Marker: true}, record(3, "a", nil),
		record(4, "c", committed), Record{Txn: committed, Marker: true}, Record{Time: 6, Key: []byte("c")}, record(7, "d", open))
	return l
}

// stored returns a batch for each of the offsets.
func stored(l *Log, offsets ...int64) (all []byte) {
	for _, offset := range offsets {
		r := l.At(offset)
		b := batch.NewBuilder(batch.None)
		if r.Txn != nil {
			b.SetProducer(r.Txn.Producer, 0, 0)
			b.SetTransactional(true)
		}
		b.Append(r.Time, r.Key, r.Value)
		v := assert.Must(b.Bytes())

		switch {
		case r.Marker && r.Txn.Commit:
			v = batch.EndTxnMarker(batch.Commit, 0, r.Txn.Producer, 0, 0)
		case r.Marker:
			v = batch.EndTxnMarker(batch.Abort, 0, r.Txn.Producer, 0, 0)
		}
		v.SetBaseOffset(offset)
		all = append(all, v...)
	}
	return all
}

func rightFetch(l *Log) *Fetch {
	return &Fetch{Committed: true, Version: 12, MaxBytes: 1000, Received: 3, Parts: []Part{{
		Name: "t-0", Logs: []*Log{l}, MaxBytes: 1000, Known: Known{LeaderOnly: true, End: 8}, HighWatermark: 8, Stable: 7,
		Aborted: []Aborted{{7, 1}}, Batches: stored(l, 0, 1, 2, 3, 4, 5, 6),
	}}}
}

func TestFetch(t *testing.T) {
	compact := func(l *Log) { l.Allow(Policy{Compact: true}, 0) }
	for _, c := range []struct {
		name   string
		change func(*Log, *Fetch, *Part)
		want   error
	}{
		{"right", func(*Log, *Fetch, *Part) {}, nil},
		{"gap", func(l *Log, _ *Fetch, p *Part) { p.Batches = stored(l, 0, 1, 2, 4) }, ErrSkipped},
		{"late beginning", func(l *Log, _ *Fetch, p *Part) { p.Batches = stored(l, 3) }, ErrSkipped},
		{"compacted", func(l *Log, _ *Fetch, p *Part) { compact(l); p.Batches = stored(l, 2, 3, 6) }, nil},
		{"last value compacted", func(l *Log, _ *Fetch, p *Part) { compact(l); p.Batches = stored(l, 2, 6) }, ErrSkipped},
		{"batch twice", func(l *Log, _ *Fetch, p *Part) { p.Batches = stored(l, 0, 0) }, ErrWrongRecord},
		{"other value", func(l *Log, _ *Fetch, _ *Part) { l.records[3].Value = []byte("x") }, ErrWrongRecord},
		{"empty for null", func(l *Log, _ *Fetch, _ *Part) { l.records[6].Value = []byte{} }, ErrWrongRecord},
		{"flipped bit", func(_ *Log, _ *Fetch, p *Part) { p.Batches[30] ^= 1 }, ErrWrongRecord},
		{"abort not listed", func(_ *Log, _ *Fetch, p *Part) { p.Aborted = nil }, ErrIsolation},
		{"commit listed", func(_ *Log, _ *Fetch, p *Part) { p.Aborted = []Aborted{{7, 1}, {7, 4}} }, ErrIsolation},
		{"abort marker gone", func(l *Log, _ *Fetch, p *Part) { compact(l); p.Batches = stored(l, 3, 4) }, ErrIsolation},
		{"open transaction", func(l *Log, _ *Fetch, p *Part) { p.Offset, p.Stable, p.Batches = 7, 8, stored(l, 7) }, ErrIsolation},
		{"decided later", func(_ *Log, f *Fetch, _ *Part) { f.Received = 1 }, ErrIsolation},
		{"above the high watermark", func(_ *Log, _ *Fetch, p *Part) { p.HighWatermark, p.Stable = 3, 3 }, ErrIsolation},
		{"high watermark beyond the end", func(_ *Log, _ *Fetch, p *Part) { p.HighWatermark = 9 }, ErrOffsets},
		{"start too high", func(_ *Log, _ *Fetch, p *Part) { p.Start = 1 }, ErrOffsets},
		{"deleted", func(_ *Log, _ *Fetch, p *Part) { p.Known.Deleted = 1 }, ErrUndeleted},
		{"out of range", func(_ *Log, _ *Fetch, p *Part) { p.Code = kerr.OffsetOutOfRange.Code }, ErrRefused},
		{"out of range after retention", func(l *Log, _ *Fetch, p *Part) { l.AllowStart(1); p.Code, p.Batches = kerr.OffsetOutOfRange.Code, nil }, nil},
		{"diverging", func(_ *Log, _ *Fetch, p *Part) { p.Diverging = true }, ErrRefused},
		{"corrupt", func(_ *Log, _ *Fetch, p *Part) { p.Code = kerr.CorruptMessage.Code }, ErrRefused},
		{"partition's limit", func(_ *Log, _ *Fetch, p *Part) { p.MaxBytes = 100 }, ErrLimit},
		{"response's limit", func(_ *Log, f *Fetch, _ *Part) { f.MaxBytes = 100 }, ErrLimit},
		{"first batch above the limits", func(l *Log, f *Fetch, p *Part) { f.MaxBytes, p.MaxBytes, p.Batches = 1, 1, stored(l, 0) }, nil},
		{"nothing", func(_ *Log, _ *Fetch, p *Part) { p.Batches = nil }, ErrWithheld},
		{"former history", func(l *Log, _ *Fetch, p *Part) { p.Logs = []*Log{l, l.Fork(2)} }, nil},
		{"lost history", func(l *Log, _ *Fetch, p *Part) { p.Logs = []*Log{l.Fork(2)} }, ErrOffsets},
	} {
		l := example()
		f := rightFetch(l)
		c.change(l, f, &f.Parts[0])
		if err := f.Check(); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", c.name, err, c.want)
		}
	}
}

func TestFairness(t *testing.T) {
	f := rightFetch(example())
	waiting := f.Parts[0]
	waiting.Name, waiting.Batches = "t-1", nil
	f.Parts = append(f.Parts, waiting)

	var session Fairness
	for range patience(2) {
		assert.NoError(t, session.Check(f))
	}
	if err := session.Check(f); !errors.Is(err, ErrStarved) {
		t.Errorf("got %v, want %v", err, ErrStarved)
	}

	f.Parts[1].Offset = 7 // It has nothing to read there.
	assert.NoError(t, session.Check(f))
}

func TestRetention(t *testing.T) {
	for _, c := range []struct {
		name   string
		policy Policy
		want   int64
	}{
		{"no limit", Policy{Delete: true, RetentionBytes: -1, RetentionMs: -1}, 0},
		{"for ever", Policy{Delete: true, RetentionBytes: -1, RetentionMs: math.MaxInt64}, 0},
		{"by time", Policy{Delete: true, RetentionBytes: -1, RetentionMs: 6}, 4},
		{"by size", Policy{Delete: true, RetentionBytes: 200, RetentionMs: -1}, 6},
		{"everything", Policy{Delete: true, RetentionBytes: 0, RetentionMs: -1}, 8},
		{"only compacted", Policy{Compact: true}, 0},
	} {
		l := example()
		l.Allow(c.policy, 10)
		if l.MaxStart() != c.want {
			t.Errorf("%s: the log may start at %d, want %d", c.name, l.MaxStart(), c.want)
		}
	}
}

func TestOtherReads(t *testing.T) {
	l := example()
	consumed := func(offset int64) Consumed {
		r := l.At(offset)
		return Consumed{Offset: offset, Time: r.Time, Key: r.Key, Value: r.Value, Marker: r.Marker}
	}
	for _, c := range []struct {
		name      string
		got, want error
	}{
		{"whole replica", l.CheckReplica([]int64{0, 1, 2, 3, 4, 5, 6, 7}), nil},
		{"compacted replica", l.CheckReplica([]int64{3, 7}), nil},
		{"value without its tombstone", l.CheckReplica([]int64{3, 4, 5, 7}), ErrResurrected},
		{"record without its marker", l.CheckReplica([]int64{1, 3, 7}), ErrResurrected},
		{"consumer passes an aborted record", l.CheckConsumed(1, consumed(2), true), nil},
		{"consumer gets an aborted record", l.CheckConsumed(1, consumed(1), true), ErrIsolation},
		{"consumer skips", l.CheckConsumed(3, consumed(4), true), ErrSkipped},
		{"consumer repeats", l.CheckConsumed(4, consumed(3), true), ErrWrongRecord},
		{"search", l.CheckSearch(3, 3), nil},
		{"search finds a later record", l.CheckSearch(3, 4), ErrSearch},
		{"search finds an earlier record", l.CheckSearch(3, 1), ErrSearch},
		{"search finds nothing", l.CheckSearch(7, -1), ErrSearch},
	} {
		if !errors.Is(c.got, c.want) {
			t.Errorf("%s: got %v, want %v", c.name, c.got, c.want)
		}
	}
}

func TestFinishedCompaction(t *testing.T) {
	for name, c := range map[string]struct {
		offsets []int64
		want    error
	}{
		"with markers and a tombstone": {[]int64{2, 3, 5, 6, 7}, nil},
		"without them":                 {[]int64{3, 7}, nil},
		"a replaced record":            {[]int64{0, 3, 7}, ErrUncompacted},
		"an aborted record":            {[]int64{1, 2, 3, 7}, ErrUncompacted},
		"a deleted record":             {[]int64{3, 4, 5, 6, 7}, ErrUncompacted},
	} {
		if err := example().CheckCompacted(c.offsets); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", name, err, c.want)
		}
	}
}
