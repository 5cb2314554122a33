// SPDX-License-Identifier: Apache-2.0

package producer

import (
	"bytes"
	"errors"
	"math"
	"slices"
	"testing"

	"gregor/internal/protocol/batch"
)

func data(t testing.TB, pid int64, epoch int16, seq int32, n int, offset int64, txn bool) batch.View {
	t.Helper()
	b := batch.NewBuilder(batch.None)
	b.SetBaseOffset(offset)
	b.SetProducer(pid, epoch, seq)
	b.SetTransactional(txn)
	for range n {
		b.Append(1000, nil, nil)
	}
	v, err := b.Bytes()
	if err != nil {
		t.Fatal(err)
	}
	return bytes.Clone(v)
}

func appendBatch(t testing.TB, tab *Table, origin Origin, v batch.View) error {
	t.Helper()
	u := tab.Prepare(Rules{Origin: origin})
	if err := u.Add(v); err != nil {
		return err
	}
	tab.Apply(u, nil)
	return nil
}

// TestRulesByOrigin: appends of coordinators have epochs but no sequences; replicas accept what the
// leader accepted.
func TestRulesByOrigin(t *testing.T) {
	t.Parallel()
	tab := NewTable()
	if err := appendBatch(t, tab, Coordinator, data(t, 1, 3, batch.NoSequence, 1, 0, true)); err != nil {
		t.Fatal(err)
	}
	if err := appendBatch(t, tab, Coordinator, data(t, 1, 2, batch.NoSequence, 1, 1, true)); !errors.Is(err, ErrInvalidProducerEpoch) {
		t.Fatal(err)
	}
	if err := appendBatch(t, tab, Replication, data(t, 1, 2, 77, 1, 1, true)); err != nil {
		t.Fatal(err)
	}
	if tab.FirstOpen() != 0 || tab.FirstUnstable() != 0 {
		t.Fatal(tab.FirstOpen(), tab.FirstUnstable())
	}
	if _, dup := tab.Duplicate(data(t, 1, 2, batch.NoSequence, 1, 9, true)); dup {
		t.Fatal("a batch without a sequence is no duplicate")
	}
}

// TestFirstSequenceIsZero: with transactions of version 2 a producer without batches starts at 0,
// and during a verification no batch is appended before the first one that began it.
func TestFirstSequenceIsZero(t *testing.T) {
	t.Parallel()
	tab := NewTable()
	g, err := tab.StartVerification(1, 0, 5, true, 0)
	if err != nil || g == 0 {
		t.Fatal(g, err)
	}
	rules := Rules{Origin: Client, Guarded: true, Guard: g}
	u := tab.Prepare(rules)
	if err := u.Add(data(t, 1, 0, 5, 1, 0, true)); !errors.Is(err, ErrOutOfOrderSequence) {
		t.Fatal(err)
	}
	u = tab.Prepare(rules)
	if err := u.Add(data(t, 1, 0, 0, 1, 0, true)); err != nil {
		t.Fatal(err)
	}
	tab = NewTable()
	g, _ = tab.StartVerification(1, 0, 7, false, 0)
	if h, _ := tab.StartVerification(1, 0, 3, false, 0); h != g {
		t.Fatal("two guards for one verification")
	}
	u = tab.Prepare(Rules{Origin: Client, Guarded: true, Guard: g})
	if err := u.Add(data(t, 1, 0, 7, 1, 0, true)); !errors.Is(err, ErrOutOfOrderSequence) {
		t.Fatal(err)
	}
}

func marker(t testing.TB, pid int64, epoch int16, coordinator int32, offset int64) batch.View {
	t.Helper()
	v := batch.EndTxnMarker(batch.Abort, 2000, pid, epoch, coordinator)
	v.SetBaseOffset(offset)
	return v
}

// TestVerificationGuard: the first batch of a transaction needs the guard that was obtained before,
// and a marker in between invalidates it.
func TestVerificationGuard(t *testing.T) {
	t.Parallel()
	for _, origin := range []Origin{Client, Coordinator} {
		tab := NewTable()
		seq := int32(0)
		add := func(g uint64, v batch.View) error {
			u := tab.Prepare(Rules{Origin: origin, Guarded: true, Guard: g, TxnVersion: 2})
			if err := u.Add(v); err != nil {
				return err
			}
			tab.Apply(u, nil)
			return nil
		}
		first := func(epoch int16) batch.View {
			if origin == Coordinator {
				return data(t, 1, epoch, batch.NoSequence, 1, 0, true)
			}
			return data(t, 1, epoch, seq, 1, 0, true)
		}
		if err := add(0, first(0)); !errors.Is(err, ErrInvalidTxnState) {
			t.Fatal(err)
		}
		g, _ := tab.StartVerification(1, 0, 0, true, 0)
		if err := add(g+1, first(0)); !errors.Is(err, ErrInvalidTxnState) {
			t.Fatal(err)
		}
		if err := add(g, first(0)); err != nil {
			t.Fatal(err)
		}
		seq = 1
		if h, err := tab.StartVerification(1, 0, 1, true, 0); h != 0 || err != nil {
			t.Fatal("an open transaction needs no guard", h, err)
		}
		if err := add(0, first(0)); err != nil {
			t.Fatal(err)
		}
		if err := add(0, marker(t, 1, 1, 4, 9)); err != nil {
			t.Fatal(err)
		}
		// The next transaction begins its verification, and is aborted before the answer.
		seq = 0
		h, err := tab.StartVerification(1, 1, 0, true, 0)
		if h == 0 || h == g || err != nil {
			t.Fatal(h, err)
		}
		if err := add(0, marker(t, 1, 2, 4, 10)); err != nil {
			t.Fatal(err)
		}
		if err := add(h, first(1)); !errors.Is(err, ErrInvalidProducerEpoch) {
			t.Fatal(err)
		}
		if err := add(h, first(2)); !errors.Is(err, ErrInvalidTxnState) {
			t.Fatal(err)
		}
		if _, err := tab.StartVerification(1, 1, 0, true, 0); !errors.Is(err, ErrInvalidProducerEpoch) {
			t.Fatal(err)
		}
		tab.StartVerification(5, 0, 0, true, 0)
		tab.ExpireGuards(100, 50)
		if len(tab.guards) != 0 {
			t.Fatal("a guard stays for ever")
		}
	}
}

// TestMarkers: from version 2 on a marker's epoch is above that of the records, or the marker is a
// repeated one; before, it is the same. A marker of an older coordinator is refused.
func TestMarkers(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		version, epoch int16
		coordinator    int32
		open           bool
		want           error
	}{
		{0, 3, 7, true, nil}, {0, 4, 7, true, nil}, {0, 2, 7, true, ErrInvalidProducerEpoch},
		{2, 3, 7, true, ErrInvalidProducerEpoch}, {2, 4, 7, true, nil}, {2, 2, 7, true, ErrInvalidProducerEpoch},
		{2, 3, 7, false, nil}, {0, 3, 7, false, nil},
		{2, 4, 6, true, ErrCoordinatorFenced}, {0, 3, 6, false, ErrCoordinatorFenced},
	} {
		tab := NewTable()
		if err := appendBatch(t, tab, Client, data(t, 1, 2, 0, 1, 0, true)); err != nil {
			t.Fatal(err)
		}
		if err := appendBatch(t, tab, Coordinator, marker(t, 1, 3, 7, 1)); err != nil {
			t.Fatal(err)
		}
		if c.open {
			if err := appendBatch(t, tab, Client, data(t, 1, 3, 0, 1, 2, true)); err != nil {
				t.Fatal(err)
			}
		}
		u := tab.Prepare(Rules{Origin: Coordinator, TxnVersion: c.version})
		if err := u.Add(marker(t, 1, c.epoch, c.coordinator, 3)); !errors.Is(err, c.want) {
			t.Errorf("%+v: %v", c, err)
		}
		u = tab.Prepare(Rules{Origin: Replication})
		if err := u.Add(marker(t, 1, c.epoch, c.coordinator, 3)); err != nil {
			t.Errorf("%+v replicated: %v", c, err)
		}
	}
}

// TestSeveralBatchesInOneAppend: the batches of a producer in one append must be consecutive, and a
// refused append changes nothing.
func TestSeveralBatchesInOneAppend(t *testing.T) {
	t.Parallel()
	tab := NewTable()
	u := tab.Prepare(Rules{Origin: Client})
	if err := u.Add(data(t, 1, 0, 0, 2, 0, false)); err != nil {
		t.Fatal(err)
	}
	if err := u.Add(data(t, 1, 0, 2, 2, 2, false)); err != nil {
		t.Fatal(err)
	}
	if err := u.Add(data(t, 1, 0, 5, 1, 4, false)); !errors.Is(err, ErrOutOfOrderSequence) {
		t.Fatal(err)
	}
	if tab.Len() != 0 {
		t.Fatal("a refused append left traces")
	}
}

func TestFirstSeqWraps(t *testing.T) {
	t.Parallel()
	m := Meta{LastSeq: 1, OffsetDelta: 3}
	if m.FirstSeq() != math.MaxInt32-1 {
		t.Fatal(m.FirstSeq())
	}
}

func TestSnapshot(t *testing.T) {
	t.Parallel()
	tab := NewTable()
	for i := range int64(7) {
		for k := range int32(7) {
			if err := appendBatch(t, tab, Client, data(t, i, 0, 2*k, 2, 100*i+2*int64(k), i%2 == 0)); err != nil {
				t.Fatal(err)
			}
		}
	}
	one, full := NewTable(), NewTable()
	if err := one.Load(tab.AppendSnapshot(nil)); err != nil {
		t.Fatal(err)
	}
	if rest, err := full.LoadFull(tab.AppendFull(nil)); err != nil || len(rest) > 0 {
		t.Fatal(err)
	}
	for i := range int64(7) {
		for k := range int32(7) {
			v := data(t, i, 0, 2*k, 2, 0, true)
			_, dup1 := one.Duplicate(v)
			m, dup5 := full.Duplicate(v)
			if dup1 != (k == 6) || dup5 != (k >= 2) || (dup5 && m.First() != 100*i+2*int64(k)) {
				t.Fatalf("producer %d batch %d: %v %v %+v", i, k, dup1, dup5, m)
			}
		}
	}
	if one.FirstOpen() != 0 || full.FirstOpen() != 0 {
		t.Fatal(one.FirstOpen(), full.FirstOpen())
	}
	b := tab.AppendSnapshot(nil)
	b[20] ^= 1
	if err := one.Load(b); err == nil {
		t.Fatal("a flipped bit went by")
	}
}

func FuzzSnapshot(f *testing.F) {
	tab := NewTable()
	_ = appendBatch(f, tab, Client, data(f, 3, 1, 0, 2, 0, true))
	f.Add(tab.AppendSnapshot(nil))
	f.Add(tab.AppendFull(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		x := NewTable()
		if err := x.Load(b); err == nil {
			y := NewTable()
			if err := y.Load(x.AppendSnapshot(nil)); err != nil || y.Len() != x.Len() {
				t.Fatal("not the same again", err)
			}
		}
		if _, err := x.LoadFull(b); err == nil {
			y := NewTable()
			if rest, err := y.LoadFull(x.AppendFull(nil)); err != nil || len(rest) > 0 || y.Len() != x.Len() {
				t.Fatal("not the same again", err)
			}
		}
		_, _ = ParseMarker(append(make(batch.View, batch.HeaderSize), b...))
	})
}

// TestStableAfterAbort: a consumer's search for aborted transactions ends at the last stable offset
// of an entry, so this offset must not be above the first record of any open transaction, including
// one of the same producer. A follower appends many batches at once.
func TestStableAfterAbort(t *testing.T) {
	t.Parallel()
	end := func(offset int64, epoch int16) batch.View { return marker(t, 1, epoch, 4, offset) }
	vs := []batch.View{
		data(t, 1, 0, 0, 1, 0, true), end(1, 1),
		data(t, 1, 1, 0, 2, 2, true), data(t, 2, 0, 0, 1, 4, true),
	}
	one, many := NewTable(), NewTable()
	var want, got []int64
	for _, v := range vs {
		u := one.Prepare(Rules{Origin: Replication})
		if err := u.Add(v); err != nil {
			t.Fatal(err)
		}
		one.Apply(u, func(_ Completed, stable int64) { want = append(want, stable) })
	}
	u := many.Prepare(Rules{Origin: Replication})
	for _, v := range vs {
		if err := u.Add(v); err != nil {
			t.Fatal(err)
		}
	}
	many.Apply(u, func(_ Completed, stable int64) { got = append(got, stable) })
	if !slices.Equal(got, want) {
		t.Fatalf("last stable offsets at the end of each transaction are %d, batch by batch %d", got, want)
	}
}
