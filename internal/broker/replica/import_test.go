// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"context"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/storage/missing"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

// foreign returns a batch of another cluster with one record.
func foreign(t *testing.T, offset, producer int64, transactional bool) batch.View {
	t.Helper()
	b := batch.NewBuilder(batch.None)
	b.SetBaseOffset(offset)
	b.SetLeaderEpoch(77)
	b.SetProducer(producer, 0, 0)
	b.SetTransactional(transactional)
	b.Append(1000, []byte("k"), []byte("foreign"))
	return built(t, b)
}

func (w *world) setImport(x *meta.Import) {
	w.t.Helper()
	c := *w.configs["t"]
	c.Import = x
	w.configs["t"] = &c
	w.mustApply(meta.ConfigRecord{Resource: meta.Resource{Type: meta.TopicResource, Name: "t"}, Key: "any"})
}

// awaitImport returns a function that waits for the commit of an import's result.
func awaitImport(t *testing.T, p *Partition) func(Result, error) {
	return func(r Result, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		r.Commit()
		if err := p.Wait(context.Background(), r.LastOffset+1, r.LeaderEpoch); err != nil {
			t.Fatal(err)
		}
	}
}

func copying(c *TopicConfig) { c.Import = &meta.Import{Phase: meta.ImportCopying, Link: "old"} }

func TestImportEndsWithABarrierThatSurvivesAPowerCut(t *testing.T) {
	t.Parallel()
	disk := vfs.NewMem()
	w := begin(t, disk, 1)
	p := w.topic(1, "t", 1, copying)[0]
	awaitImport(t, p)(p.Import(0, []batch.View{foreign(t, 0, 1, false), foreign(t, 5, 2, true)}))
	if p.LogEnd() != 6 || p.LastStable() != 5 || p.Log().EpochAt(5) != 0 {
		t.Fatalf("end %d, stable %d, epoch %d, want 6, 5 and this cluster's epoch 0", p.LogEnd(), p.LastStable(), p.Log().EpochAt(5))
	}
	_, err := p.EndImport(0)
	wantCode(t, "a barrier while copying", err, kerr.NotLeaderForPartition)

	w.elect(1, 1, 1)
	w.setImport(&meta.Import{Phase: meta.ImportEnding, Link: "old"})
	for epoch := range int32(2) {
		_, err = p.Import(epoch, []batch.View{foreign(t, 6, 1, false)})
		wantCode(t, "a late batch", err, kerr.NotLeaderForPartition)
	}
	awaitImport(t, p)(p.EndImport(1))
	awaitImport(t, p)(p.EndImport(1))
	w.setImport(nil)

	w.fs = disk.CrashClone(rand.New(rand.NewPCG(1, 1)).Int64N)
	w.kill()
	w.start(1)
	w.answerRaises()
	p = w.table.Named("t", 0)
	if p.Log().Damaged() {
		t.Error("the gap counts as damage")
	}
	if r := w.produce(p, idempotent(t, 1, 0, 0, 0, 1), -1); r.Duplicate || r.BaseOffset != 9 {
		t.Errorf("a local producer with a foreign one's id and sequence: %+v, want a new batch at offset 9", r)
	}
	if aborted, err := p.Log().Aborted(0, 10); err != nil || len(aborted) != 1 || aborted[0].FirstOffset != 5 || p.LastStable() != 10 {
		t.Errorf("aborted %+v, %v, stable %d, want the transaction at 5 aborted, and 10", aborted, err, p.LastStable())
	}
	w.stop()
}

func TestNothingLocalIsWrittenToAnImport(t *testing.T) {
	t.Parallel()
	w := begin(t, vfs.NewMem(), 1)
	defer w.stop()
	p := w.topic(1, "t", 1, copying)[0]
	awaitImport(t, p)(p.Import(0, []batch.View{foreign(t, 0, 2, true)}))
	for _, c := range []struct {
		state meta.Import
		want  *kerr.Error
	}{
		{meta.Import{Phase: meta.ImportCopying, Link: "old"}, kerr.PolicyViolation},
		{meta.Import{Phase: meta.ImportDraining, Link: "old"}, kerr.NotEnoughReplicas},
		{meta.Import{Phase: meta.ImportEnding, Link: "old"}, kerr.NotEnoughReplicas},
		{meta.Import{Phase: meta.ImportEnded, Hidden: true}, kerr.NotEnoughReplicas},
	} {
		w.setImport(&c.state)
		_, err := p.Append(records(t, 0, 1), 1, AppendOptions{ExpectedEpoch: NoEpoch})
		wantCode(t, "produce", err, c.want)
		_, err = p.BeginTxn(3, 0, 0, true)
		wantCode(t, "a transaction", err, c.want)
		_, err = p.DeleteRecords(1)
		wantCode(t, "DeleteRecords", err, kerr.PolicyViolation)
		_, err = p.Append(batch.EndTxnMarker(batch.Commit, 1, 2, 1, 0), -1, AppendOptions{Origin: FromCoordinator, ExpectedEpoch: NoEpoch})
		if err != nil || p.LogEnd() != 1 {
			t.Errorf("%+v: a local marker: %v, log end %d, want it acknowledged and not written", c.state, err, p.LogEnd())
		}
	}
	_, err := p.Read(readRequest(0, ReadUncommitted))
	wantCode(t, "a read of a hidden topic", err, kerr.OffsetNotAvailable)
	_, err = p.OffsetAt(Latest, ReadCommitted, NoEpoch, true)
	wantCode(t, "the end of a hidden topic", err, kerr.OffsetNotAvailable)
	if got, err := readAll(p, 0, ReadAll); err != nil || len(got) != 1 {
		t.Errorf("a follower of a hidden topic reads %v, %v, want one record", got, err)
	}
}

func TestReadOnlyTopicTakesOnlyMarkers(t *testing.T) {
	t.Parallel()
	w := begin(t, vfs.NewMem(), 1)
	defer w.stop()
	p := w.topic(1, "t", 1, func(c *TopicConfig) { c.ReadOnly = true })[0]
	_, err := p.Append(records(t, 0, 1), 1, AppendOptions{ExpectedEpoch: NoEpoch})
	wantCode(t, "produce", err, kerr.PolicyViolation)
	_, err = p.Append(batch.EndTxnMarker(batch.Commit, 1, 2, 1, 0), -1, AppendOptions{Origin: FromCoordinator, ExpectedEpoch: NoEpoch})
	if err != nil || p.LogEnd() != 1 {
		t.Errorf("a marker: %v, log end %d, want it written", err, p.LogEnd())
	}
}

func TestImportSkipsWhatTheSourceHasDeleted(t *testing.T) {
	t.Parallel()
	for _, start := range []int64{2, 100, 3 * math.MaxInt32, 1 << 50} {
		w := begin(t, vfs.NewMem(), 1)
		p := w.topic(1, "t", 1, copying)[0]
		awaitImport(t, p)(p.Import(0, []batch.View{foreign(t, 0, 2, true)}))
		awaitImport(t, p)(p.ImportSkip(0, start))
		awaitImport(t, p)(p.Import(0, []batch.View{foreign(t, start, 1, false)}))
		if err := p.ImportStart(0, start); err != nil {
			t.Fatal(err)
		}
		w.stop()
		w.start(1)
		p = w.table.Named("t", 0)
		got, err := readAll(p, start, ReadCommitted)
		if want := []value{{start, "foreign"}}; err != nil || p.LogStart() != start || !slices.Equal(got, want) {
			t.Errorf("skip to %d: start %d, committed records %v, %v, want %v", start, p.LogStart(), got, err, want)
		}
		w.stop()
	}
}

func TestNoBatchOvertakesOneThatThePromotionRefused(t *testing.T) {
	t.Parallel()
	w := begin(t, vfs.NewMem(), 1)
	defer w.stop()
	p := w.topic(1, "t", 1, copying)[0]
	w.setImport(&meta.Import{Phase: meta.ImportEnded, Link: "old", Since: time.Now().UnixMilli()})
	_, err := p.Append(idempotent(t, 1, 0, 1, 1, 1), 1, AppendOptions{ExpectedEpoch: NoEpoch})
	wantCode(t, "sequence 1 before 0", err, kerr.OutOfOrderSequenceNumber)
	w.produce(p, idempotent(t, 1, 0, 0, 0, 1), -1)
	w.produce(p, idempotent(t, 1, 0, 1, 1, 1), -1)

	w.setImport(&meta.Import{Phase: meta.ImportEnded, Link: "old", Since: time.Now().Add(-time.Hour).UnixMilli()})
	if r := w.produce(p, idempotent(t, 2, 0, 7, 2, 1), -1); r.BaseOffset != 2 {
		t.Errorf("an unknown producer long after the promotion: %+v, want offset 2", r)
	}
}

func TestCompactedImportSurvivesAPowerCutAfterARollAtAGap(t *testing.T) {
	t.Parallel()
	disk := vfs.NewMem()
	w := begin(t, disk, 1)
	p := w.topic(1, "t", 1, func(c *TopicConfig) {
		copying(c)
		c.Log.Compact, c.Log.SegmentBytes = true, 150
	})[0]
	awaitImport(t, p)(p.Import(0, []batch.View{foreign(t, 0, 1, false), foreign(t, 5, 2, false)}))
	awaitImport(t, p)(p.Import(0, []batch.View{foreign(t, 9, 3, false)}))
	w.fs = disk.CrashClone(func(int64) int64 { return 0 })
	w.kill()
	w.start(1)
	defer w.stop()
	w.answerRaises()
	if end := w.table.Named("t", 0).LogEnd(); end != 10 {
		t.Errorf("the log ends at %d, want 10", end)
	}
}

// A backup has such a marker if its partition has lost records of which the first ones were uploaded already.
func TestImportKeepsTheRecordsThatALossMarkerOverlaps(t *testing.T) {
	t.Parallel()
	w := begin(t, vfs.NewMem(), 1)
	defer w.stop()
	p := w.topic(1, "t", 1, copying)[0]
	first := []batch.View{foreign(t, 0, 1, false), missing.NewMarker(missing.Between(0, 3), 0), foreign(t, 3, 2, false)}
	awaitImport(t, p)(p.Import(0, first))
	awaitImport(t, p)(p.Import(0, []batch.View{missing.NewMarker(missing.Between(3, 6), 0)}))
	assert.Equal(t, "the lost offsets", assert.Must(p.Log().Lost()), []missing.Range{{First: 1, Next: 3}, {First: 4, Next: 6}})
}
