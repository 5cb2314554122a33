// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"encoding/binary"
	"hash/crc32"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/storage/missing"
	"gregor/internal/protocol/batch"
)

func oneRecord(t *testing.T, offset int64, epoch int32) batch.View {
	t.Helper()
	b := batch.NewBuilder(batch.None)
	b.SetBaseOffset(offset)
	b.SetLeaderEpoch(epoch)
	b.Append(1, nil, []byte("value"))
	v, err := b.Bytes()
	if err != nil {
		t.Fatal(err)
	}
	return slices.Clone(v)
}

func TestOldFormatIsConvertedAndDamageIsRetried(t *testing.T) {
	t.Parallel()
	old := make([]byte, 34) // a message of format 1 without key and value
	binary.BigEndian.PutUint32(old[8:], uint32(len(old)-12))
	old[16] = 1
	binary.BigEndian.PutUint32(old[12:], crc32.ChecksumIEEE(old[16:]))
	if step := new(Cursor).Take(&Own{}, &Fetched{HighWatermark: 1, Records: old}, 1, 1); len(step.Batches) != 1 {
		t.Errorf("an old message: %+v, want one batch", step)
	}
	flipped := oneRecord(t, 0, 0)
	flipped[16] = 0
	step := new(Cursor).Take(&Own{}, &Fetched{HighWatermark: 1, Records: flipped}, 1, 1)
	if step.Stop != "" || !strings.Contains(step.Problem, "offset 0 is damaged") {
		t.Errorf("a damaged format byte: %+v, want a problem with its offset", step)
	}
}

func TestBatchBeyondTheHighWatermarkIsNotTaken(t *testing.T) {
	t.Parallel()
	var c Cursor
	f := &Fetched{HighWatermark: 1, Records: slices.Concat(oneRecord(t, 50, 0), oneRecord(t, 51, 0))}
	for attempt := 1; attempt <= maxStalls; attempt++ {
		if step := c.Take(&Own{}, f, 1, 1); len(step.Batches) > 0 || step.Problem != "" != (attempt == maxStalls) {
			t.Errorf("attempt %d: %+v, want no batch, and a problem only at the last attempt", attempt, step)
		}
	}
}

// A mirror in place has no epochs of the source yet.
func TestShorterSourceStopsAMirrorWithoutEpochs(t *testing.T) {
	t.Parallel()
	var c Cursor
	own, last := &Own{End: 10}, oneRecord(t, 9, 0)
	c.Begin(own, last, Leader{}, 0, Offset{})
	c.Take(own, &Fetched{Err: kerr.OffsetOutOfRange}, 1, 1)
	if step := c.Begin(own, last, Leader{}, 0, Offset{}); !strings.Contains(step.Stop, "ends before offset 9") {
		t.Errorf("got %+v, want a stop", step)
	}
}

func TestEpochsThatAnotherReplicaMayHaveCopiedAreKept(t *testing.T) {
	t.Parallel()
	own := &Own{Start: 5, End: 5, Stored: meta.ImportedPartition{Epochs: []meta.SourceEpoch{{Epoch: 1}, {Epoch: 2, First: 5}}}}
	for _, epoch := range []int32{1, 3} {
		if step := new(Cursor).Take(own, &Fetched{HighWatermark: 6, Records: oneRecord(t, 5, epoch)}, 1, 1); step.Stop == "" {
			t.Errorf("epoch %d where epoch 2 began: %+v, want a stop", epoch, step)
		}
	}
}

func TestCatchUpIsKnownAndRecorded(t *testing.T) {
	t.Parallel()
	var c Cursor
	own := &Own{End: 1, Compacted: true, DeleteRetention: 1_000_000}
	for i := range int64(100) {
		c.Take(own, &Fetched{HighWatermark: 10 + i}, 1000*(i+1), 1000*(i+1))
	}
	c.Settle(60, 0)
	if got := c.CaughtUp(own); got > 51_000 || got < 35_000 || len(c.clock.marks) > maxMarks {
		t.Errorf("caught up at %d with %d marks, want shortly before 51000 with few", got, len(c.clock.marks))
	}
	if note := c.PeriodicNote(own); note != nil {
		t.Errorf("note %+v, want none before a tenth of the retention", note)
	}
	c.Settle(109, 150_000)
	if note := c.PeriodicNote(own); note == nil || note.CaughtUp != 150_000 {
		t.Errorf("note %+v of an idle partition, want the time of the last fetch", note)
	}
	c.Interrupt()
	c.Settle(109, 999_000)
	var p Progress
	c.Report(own, &p)
	if want := (Progress{SourceEnd: 109, SourceEpoch: -1, CaughtUp: 150_000, Reached: true}); !reflect.DeepEqual(p, want) {
		t.Errorf("after an interruption: %+v, want %+v", p, want)
	}
}

// Compaction may have removed the last batch from the source, so only the epochs show that it has another history.
func TestEpochsShowWhatTheSourceHasReplaced(t *testing.T) {
	t.Parallel()
	own := &Own{LeaderEpoch: 1, Compacted: true, DeleteRetention: 1000}
	note := func(offset int64, epoch int32) {
		own.End = offset
		step := new(Cursor).Take(own, &Fetched{HighWatermark: offset + 1, Records: oneRecord(t, offset, epoch)}, 1, 1)
		own.Stored = *step.Note
	}
	// A leader copies up to 10 from epoch 3. The next one has only 5 records, and continues in the source's epoch 4.
	note(0, 3)
	own.LeaderEpoch = 2
	note(5, 4)
	own.End = 10
	for appendedIn, want := range map[int32]int32{1: 3, 2: 4} {
		if got := EpochToCheck(own, oneRecord(t, 9, appendedIn)); got != want {
			t.Errorf("a last batch of leader epoch %d is checked against the source's epoch %d, want %d", appendedIn, got, want)
		}
	}
	for end, stops := range map[Offset]bool{{Epoch: 3, Offset: 10}: false, {Epoch: 3, Offset: 5}: true, {Epoch: 2, Offset: 10}: true} {
		if step := new(Cursor).Begin(own, oneRecord(t, 9, 1), Leader{Epoch: 4}, 0, end); step.Stop != "" != stops {
			t.Errorf("the source answers %+v: %+v, want a stop: %v", end, step, stops)
		}
	}
}

func TestMissingLastBatchNamesTheNextStep(t *testing.T) {
	t.Parallel()
	var c Cursor
	own := &Own{End: 10}
	c.Begin(own, oneRecord(t, 9, 0), Leader{}, 0, Offset{})
	step := c.Take(own, &Fetched{HighWatermark: 13, Records: oneRecord(t, 12, 0)}, 1, 1)
	if step.Stop != "" || !strings.HasSuffix(step.Problem, stopAdvice) {
		t.Errorf("got %+v, want a problem with advice", step)
	}
}

// The mirror then has the only copy of those records, so it must not be stopped with the advice to delete it.
func TestMirrorContinuesIfTheSourceHasLostCopiedRecords(t *testing.T) {
	t.Parallel()
	appended := map[int64][]missing.Range{10: {{First: 10, Next: 11}}, 13: {{First: 10, Next: 13}, {First: 13, Next: 14}}}
	for _, last := range []batch.View{oneRecord(t, 9, 0), nil} { // Without a last batch, nothing is compared.
		for lostUpTo, want := range appended {
			var c Cursor
			own := &Own{End: 10}
			c.Begin(own, last, Leader{}, 0, Offset{})
			records := oneRecord(t, lostUpTo, 0)
			if c.Offset(own) < lostUpTo {
				records = slices.Concat(missing.NewMarker(missing.Between(4, lostUpTo), 0), records)
			}
			step := c.Take(own, &Fetched{HighWatermark: lostUpTo + 1, Records: records}, 1, 1)

			var got []missing.Range
			for _, v := range step.Batches {
				got = append(got, missing.RangeOf(v))
			}
			if step.Stop != "" || step.Problem != "" || !slices.Equal(got, want) {
				t.Errorf("lost up to %d: batches %v, stop %q, problem %q, want the batches %v", lostUpTo, got, step.Stop, step.Problem, want)
			}
		}
	}
}

// The producer's next commit would also commit the records of that transaction, although they may have been aborted.
func TestMirrorStopsIfTheSourceMayHaveLostTheEndOfAnOpenTransaction(t *testing.T) {
	t.Parallel()
	marker := func(first, next int64) batch.View { return missing.NewMarker(missing.Between(first, next), 0) }
	for name, c := range map[string]struct {
		records []byte
		stops   bool
	}{
		"one marker across the end":      {marker(4, 13), true},
		"two markers that meet there":    {slices.Concat(marker(4, 10), marker(10, 13)), true},
		"the second in the next answer":  {marker(4, 10), true},
		"the source has lost no records": {slices.Concat(oneRecord(t, 9, 0), oneRecord(t, 10, 0)), false},
	} {
		var cursor Cursor
		own := &Own{End: 10, HasOpenTransaction: true}
		cursor.Begin(own, oneRecord(t, 9, 0), Leader{}, 0, Offset{})
		step := cursor.Take(own, &Fetched{HighWatermark: 13, Records: c.records}, 1, 1)
		if strings.Contains(step.Stop, "has lost offsets 4 to") != c.stops || (len(step.Batches) == 0) != c.stops {
			t.Errorf("%s: stop %q and %d batches, want a stop: %t", name, step.Stop, len(step.Batches), c.stops)
		}
	}
}

func TestAnEmptiedMirrorSaysSoUntilItHasReachedItsSource(t *testing.T) {
	t.Parallel()
	var c Cursor
	expect := func(when string, own *Own, want bool) {
		var p Progress
		c.Report(own, &p)
		if p.Emptied != want {
			t.Errorf("%s: emptied is %t, want %t", when, p.Emptied, want)
		}
	}

	own := &Own{Emptied: true}
	expect("without a source", own, true)
	c.Begin(own, nil, Leader{}, 0, Offset{})
	c.Take(own, &Fetched{HighWatermark: 10}, 1000, 1000)
	c.Settle(5, 1000)
	expect("after half of the records", &Own{End: 5}, true)
	c.Settle(10, 2000)
	expect("after all records", &Own{End: 10}, false)
}
