// SPDX-License-Identifier: Apache-2.0

package backup

import (
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"testing"

	"gregor/internal/base/objstore"
	"gregor/internal/broker/backup/plan"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/storage"
	tierplan "gregor/internal/broker/tier/plan"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

// storedLog is a partition in a store, whose batches have one offset each.
type storedLog struct {
	store    *objstore.Memory
	dir      tierplan.Dir
	batches  []batch.View
	manifest *tierplan.Manifest
}

// numberedBatch is transactional if it has a producer.
func numberedBatch(offset, producer int64) batch.View {
	b := batch.NewBuilder(batch.None)
	b.SetBaseOffset(offset)
	if producer >= 0 {
		b.SetProducer(producer, 0, 0)
		b.SetTransactional(true)
	}
	b.Append(1, nil, fmt.Append(nil, offset))
	return assert.Must(b.Bytes())
}

func numberedBatches(n int64) (batches []batch.View) {
	for offset := range n {
		batches = append(batches, numberedBatch(offset, -1))
	}
	return batches
}

// outcomes returns the offsets that a reader of committed records gets, and the aborted transactions.
func outcomes(batches []batch.View) (committed []int64, aborted []storage.AbortedTxn) {
	open := map[int64][]int64{}
	for _, v := range batches {
		id := v.ProducerID()
		switch {
		case v.Attributes().Control():
			if marker, _, _ := v.Control(); marker.Type == batch.Commit {
				committed = append(committed, open[id]...)
			} else if len(open[id]) > 0 {
				aborted = append(aborted, storage.AbortedTxn{ProducerID: id, FirstOffset: open[id][0], LastOffset: v.BaseOffset()})
			}
			delete(open, id)
		case v.HasProducerID():
			open[id] = append(open[id], v.BaseOffset())
		default:
			committed = append(committed, v.BaseOffset())
		}
	}
	slices.Sort(committed)
	return committed, aborted
}

// newStoredLog puts five batches into each object.
func newStoredLog(t *testing.T, batches []batch.View) *storedLog {
	l := &storedLog{store: objstore.NewMemory(), dir: tierplan.Dir{Cluster: "old", Topic: meta.UUID{7}}, batches: batches}
	l.manifest = &tierplan.Manifest{Name: meta.ObjectName{Number: 1, Nonce: 1}}
	_, aborted := outcomes(batches)
	for some := range slices.Chunk(batches, 5) {
		r := tierplan.Range{First: some[0].BaseOffset(), Next: some[len(some)-1].NextOffset()}
		footer := tierplan.Footer{Aborted: tierplan.AbortedIn(aborted, r.First, r.Next)}
		for _, v := range some {
			footer.Add(v)
		}
		end, entry := footer.Finish(meta.ObjectName{Number: r.First, Nonce: 1}, r, 0)
		put(t, l.store, l.dir.Data(entry.Name), append(slices.Concat(some...), end...))
		l.manifest.Entries = append(l.manifest.Entries, entry)
	}
	put(t, l.store, l.dir.Manifest(l.manifest.Name), l.manifest.Encode())
	return l
}

func (l *storedLog) change(object int, change func([]byte) []byte) {
	l.store.Change(l.dir.Data(l.manifest.Entries[object].Name), change)
}

func withWrongByte(at int) func([]byte) []byte {
	return func(b []byte) []byte {
		if len(b) > 0 {
			b[at%len(b)] ^= 1
		}
		return b
	}
}

func withoutObject([]byte) []byte { return nil }

func (l *storedLog) scan(t *testing.T) *scan {
	return assert.Must(newScan(t.Context(), l.store, l.dir, plan.PartitionOfManifest(l.manifest)))
}

// salvage returns what an import would get, after it has checked that each batch is either unchanged or named as missing.
func (l *storedLog) salvage(t *testing.T, what string) (got []batch.View, skipped plan.Skipped) {
	t.Helper()
	v := l.scan(t)
	gaps, err := v.gaps(t.Context(), "t", nil, slog.New(slog.DiscardHandler))
	assert.NoError(t, err)
	skipped = plan.SkippedBy(gaps, meta.GapDamaged, meta.GapTransaction)

	got = []batch.View{}
	assert.NoError(t, v.read(t.Context(), 0, skipped, func(b batch.View) error {
		b.SetLeaderEpoch(l.batches[0].LeaderEpoch())
		got = append(got, slices.Clone(b))
		return nil
	}))
	want := slices.DeleteFunc(slices.Clone(l.batches), func(b batch.View) bool { return skipped.Has(b.BaseOffset(), b.NextOffset()) })
	assert.Equal(t, what+": the batches outside of the gaps", got, want)
	return got, skipped
}

func TestOneWrongByteCostsAtMostOneBatch(t *testing.T) {
	t.Parallel()
	l := newStoredLog(t, numberedBatches(15))
	for at := range int(l.manifest.Entries[1].Size) {
		l.change(1, withWrongByte(at))
		if got, _ := l.salvage(t, fmt.Sprint("byte ", at)); len(got) < 14 {
			t.Errorf("with byte %d wrong, %d of 15 batches are restored, want at least 14", at, len(got))
		}
		l.change(1, withWrongByte(at))
	}
}

func TestTruncatedObjectKeepsItsWholeBatches(t *testing.T) {
	t.Parallel()
	l := newStoredLog(t, numberedBatches(15))
	for size := int(l.manifest.Entries[1].Size) - 1; size >= 0; size-- {
		l.change(1, func(b []byte) []byte { return b[:size] })
		got, _ := l.salvage(t, fmt.Sprint("size ", size))
		assert.Equal(t, fmt.Sprint("batches with size ", size), len(got), 10+min(size/len(l.batches[5]), 5))
	}
}

func TestDamageNeverChangesTheOutcomeOfATransaction(t *testing.T) {
	t.Parallel()
	for seed := range uint64(500) {
		random := rand.New(rand.NewPCG(seed, 0))
		var batches []batch.View
		for offset := range int64(40) {
			v := numberedBatch(offset, random.Int64N(4)-1)
			if random.IntN(3) == 0 {
				v = batch.EndTxnMarker([]batch.ControlType{batch.Abort, batch.Commit}[random.IntN(2)], 1, random.Int64N(3), 0, 0)
				v.SetBaseOffset(offset)
			}
			batches = append(batches, v)
		}
		l := newStoredLog(t, batches)
		for range 3 {
			l.change(random.IntN(8), withWrongByte(random.Int()))
		}
		if seed%2 == 0 {
			l.change(random.IntN(8), withoutObject)
		}

		restored, skipped := l.salvage(t, fmt.Sprint("seed ", seed))
		got, _ := outcomes(restored)
		want, _ := outcomes(batches)
		want = slices.DeleteFunc(want, func(offset int64) bool { return skipped.Has(offset, offset+1) })
		if !slices.Equal(got, want) {
			t.Fatalf("seed %d: the committed offsets are %v, want %v", seed, got, want)
		}
	}
}

func TestObjectsAreFoundWithoutTheirManifest(t *testing.T) {
	t.Parallel()
	l := newStoredLog(t, numberedBatches(20))
	l.store.Change(l.dir.Manifest(l.manifest.Name), withWrongByte(9))
	l.change(1, withoutObject)
	l.change(3, withoutObject)

	l.salvage(t, "no manifest")
	gaps := assert.Must(l.scan(t).gaps(t.Context(), "", nil, slog.New(slog.DiscardHandler)))
	assert.Equal(t, "gaps", gaps, []meta.Gap{{First: 5, Next: 10}, {First: 15, Next: 20}, {Next: 20, Cause: meta.GapUnverified}})

	if _, err := recoverPartition(t.Context(), l.store, l.dir, false); !errors.Is(err, tierplan.ErrDamaged) {
		t.Errorf("a recovery that must not skip gives %v, want the damage", err)
	}
	assert.Equal(t, "the recovered end", assert.Must(recoverPartition(t.Context(), l.store, l.dir, true)).End, 15)
}

func TestFailureOfTheStoreIsNoLoss(t *testing.T) {
	t.Parallel()
	for _, failure := range []error{objstore.ErrBusy, objstore.ErrDenied, objstore.ErrArchived} {
		l := newStoredLog(t, numberedBatches(20))
		v, requests := l.scan(t), 0
		l.store.SetFaults(func(objstore.Operation, string) (f objstore.Fault) {
			requests++
			if requests%4 == 0 {
				f.Err = failure
			}
			return f
		})

		// No attempt could get through all objects, so each must continue the one before.
		var gaps []meta.Gap
		err := failure
		for attempt := 0; attempt < 5 && errors.Is(err, failure); attempt++ {
			gaps, err = v.gaps(t.Context(), "t", nil, slog.New(slog.DiscardHandler))
		}
		if err != nil || len(gaps) > 0 {
			t.Errorf("%v gives the gaps %v and %v, want neither", failure, gaps, err)
		}
	}
}

func TestGapsThatMustNotBeSkipped(t *testing.T) {
	t.Parallel()
	l := newStoredLog(t, numberedBatches(15))
	l.change(1, withoutObject)
	if err := l.scan(t).read(t.Context(), 0, nil, func(batch.View) error { return nil }); !errors.Is(err, errNewDamage) {
		t.Errorf("a loss that is not recorded gives %v, want another scan", err)
	}

	r, restore := newDriverRig(t, true), meta.Restore{Cluster: "old", Point: 1}
	if _, err := r.recordGaps(t.Context(), restore, l.scan(t), "t", 0); !errors.Is(err, errUnusable) {
		t.Errorf("a store without the point gives %v, want a refusal", err)
	}

	put(t, l.store, plan.PointKey("old", 1), []byte("point"))
	if _, err := r.recordGaps(t.Context(), restore, l.scan(t), "t", 7); !errors.Is(err, errTooLate) {
		t.Errorf("a gap below the log end gives %v, want a refusal", err)
	}
}
