// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"bytes"
	"errors"
	"fmt"
	"testing"
	"time"

	"gregor/internal/base/steady"
	"gregor/internal/base/vfs"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

// TestProducerRules covers the rules for idempotent producers.
func TestProducerRules(t *testing.T) {
	t.Parallel()
	_, l := openOne(t, vfs.NewMem(), LogConfig{}.WithDefaults())
	send := func(pid int64, epoch int16, seq int32, n int) (Appended, error) {
		b := batch.NewBuilder(batch.None)
		b.SetProducer(pid, epoch, seq)
		for range n {
			b.Append(simNow, nil, []byte("v"))
		}
		v, err := b.Bytes()
		if err != nil {
			t.Fatal(err)
		}
		return l.Append(bytes.Clone(v), Append{})
	}
	ok := func(a Appended, err error) func(first, last int64, dup bool) {
		t.Helper()
		return func(first, last int64, dup bool) {
			t.Helper()
			if err != nil || a.First != first || a.Last != last || a.Duplicate != dup {
				t.Fatalf("got %+v %v, want %d-%d %v", a, err, first, last, dup)
			}
		}
	}
	fails := func(a Appended, err error) func(want error) {
		return func(want error) {
			t.Helper()
			if !errors.Is(err, want) {
				t.Fatalf("got %+v %v, want %v", a, err, want)
			}
		}
	}
	ok(send(1, 0, 7, 2))(0, 1, false) // no state: any sequence
	ok(send(1, 0, 9, 1))(2, 2, false)
	ok(send(1, 0, 7, 2))(0, 1, true)
	fails(send(1, 0, 7, 1))(ErrOutOfOrderSequence) // same first, other last
	fails(send(1, 0, 11, 1))(ErrOutOfOrderSequence)
	for i := range int32(4) {
		ok(send(1, 0, 10+i, 1))(int64(3+i), int64(3+i), false)
	}
	ok(send(1, 0, 9, 1))(2, 2, true)               // the fifth from the end
	fails(send(1, 0, 7, 2))(ErrOutOfOrderSequence) // the sixth is forgotten
	fails(send(1, 1, 5, 1))(ErrOutOfOrderSequence) // a new epoch starts at 0
	ok(send(1, 1, 0, 1))(7, 7, false)
	fails(send(1, 0, 14, 1))(ErrInvalidProducerEpoch)
	ok(send(2, 0, 1<<31-2, 3))(8, 10, false) // wraps: 2^31-2, 2^31-1, 0
	ok(send(2, 0, 1, 1))(11, 11, false)
	ok(send(2, 0, 1<<31-2, 3))(8, 10, true)
	ok(send(3, 0, 1<<31-1, 1))(12, 12, false)
	ok(send(3, 0, 0, 1))(13, 13, false)
	if l.End() != 14 {
		t.Fatal(l.End())
	}
	ps, err := l.Producers()
	if err != nil || len(ps) != 3 || ps[0].ProducerID != 1 || ps[0].Epoch != 1 || ps[0].LastSequence != 0 || ps[0].TxnStart != -1 {
		t.Fatalf("%+v %v", ps, err)
	}
	// The producer expires after a day.
	for _, since := range []time.Duration{0, 25 * time.Hour} {
		if _, err := l.Retain(steady.At(time.UnixMilli(simNow).Add(since))); err != nil {
			t.Fatal(err)
		}
	}
	ok(send(1, 1, 55, 1))(14, 14, false)
}

func marker(t testing.TB, pid int64, epoch int16, abort bool, coordinator byte) batch.View {
	t.Helper()
	b := batch.NewBuilder(batch.None)
	b.SetProducer(pid, epoch, batch.NoSequence)
	b.SetTransactional(true)
	b.SetControl(true)
	kind := byte(1)
	if abort {
		kind = 0
	}
	b.Append(simNow, []byte{0, 0, 0, kind}, []byte{0, 0, 0, 0, 0, coordinator})
	v, err := b.Bytes()
	if err != nil {
		t.Fatal(err)
	}
	return bytes.Clone(v)
}

// TestTransactions: the first unstable offset, aborted transactions and markers, also after clean
// and unclean restarts.
func TestTransactions(t *testing.T) {
	t.Parallel()
	mem := vfs.NewMem()
	d, l := openOne(t, mem, LogConfig{Durable: true}.WithDefaults())
	seq := map[int64]int32{}
	send := func(pid int64, txn bool) error {
		b := batch.NewBuilder(batch.None)
		b.SetProducer(pid, 0, seq[pid])
		b.SetTransactional(txn)
		b.Append(simNow, nil, []byte("v"))
		v, err := b.Bytes()
		if err != nil {
			t.Fatal(err)
		}
		_, err = l.Append(bytes.Clone(v), Append{})
		if err == nil {
			seq[pid]++
		}
		return err
	}
	end := func(pid int64, abort bool) {
		t.Helper()
		_, err := l.Append(marker(t, pid, 0, abort, 5), Append{Origin: Coordinator})
		assert.NoError(t, err)
	}
	bound := func(want int64) {
		t.Helper()
		if got := l.StableBound(); got != want {
			t.Fatalf("first unstable offset %d, want %d", got, want)
		}
	}
	bound(-1)
	assert.NoError(t, send(1, true)) // 0
	assert.NoError(t, send(2, true)) // 1
	bound(0)
	if err := send(1, false); !errors.Is(err, ErrInvalidTxnState) {
		t.Fatal(err)
	}
	end(1, true) // 2
	bound(0)     // its marker is not committed
	l.SetHighWatermark(3)
	bound(1)
	assert.NoError(t, send(1, true)) // 3
	end(2, false)                    // 4
	l.SetHighWatermark(5)
	bound(3)
	end(1, true) // 5
	l.SetHighWatermark(6)
	bound(-1)
	if _, err := l.Append(marker(t, 1, 0, true, 4), Append{Origin: Coordinator}); !errors.Is(err, ErrCoordinatorFenced) {
		t.Fatal(err)
	}
	assert.NoError(t, send(2, true)) // 6, open
	check := func() {
		t.Helper()
		bound(6)
		a, err := l.Aborted(0, 6)
		assert.NoError(t, err)
		want := []AbortedTxn{
			{ProducerID: 1, FirstOffset: 0, LastOffset: 2, StableOffset: 1},
			{ProducerID: 1, FirstOffset: 3, LastOffset: 5, StableOffset: 6},
		}
		if fmt.Sprint(a) != fmt.Sprint(want) {
			t.Fatalf("aborted %v, want %v", a, want)
		}
		a, err = l.Aborted(3, 4)
		assert.NoError(t, err)
		if fmt.Sprint(a) != fmt.Sprint(want[1:]) {
			t.Fatalf("aborted in [3, 4) %v", a)
		}
	}
	check()
	assert.NoError(t, l.Roll())
	assert.NoError(t, l.Flush())
	check()
	for _, clean := range []bool{true, false, true} {
		if clean {
			assert.NoError(t, d.Close())
		} else {
			d.Abandon()
		}
		d, l = openOne(t, mem, LogConfig{Durable: true}.WithDefaults())
		l.SetHighWatermark(6)
		check()
	}
	assert.NoError(t, d.Close())
}

// TestDuplicateOfOldRecordsAfterKill: the retry of a batch with old timestamps is recognised after
// a kill.
func TestDuplicateOfOldRecordsAfterKill(t *testing.T) {
	t.Parallel()
	mem := vfs.NewMem()
	made := func() batch.View {
		b := batch.NewBuilder(batch.None)
		b.SetProducer(7, 0, 0)
		b.Append(1_000_000, nil, []byte("old"))
		v, err := b.Bytes()
		if err != nil {
			t.Fatal(err)
		}
		return append(batch.View(nil), v...)
	}
	d, l := openOne(t, mem, LogConfig{Durable: true}.WithDefaults())
	if _, err := l.Append(made(), Append{LeaderEpoch: 1}); err != nil {
		t.Fatal(err)
	}
	if err := l.Flush(); err != nil {
		t.Fatal(err)
	}
	d.Abandon()
	d, l = openOne(t, mem, LogConfig{Durable: true}.WithDefaults())
	if a, err := l.Append(made(), Append{LeaderEpoch: 1}); err != nil || !a.Duplicate || a.First != 0 {
		t.Fatalf("%+v, %v", a, err)
	}
	d.Abandon()
}

// TestDuplicateOfOldRecordsAfterRetention: it is also recognised after retention, which removes
// expired producers, or after a truncation; but not a day later.
func TestDuplicateOfOldRecordsAfterRetention(t *testing.T) {
	t.Parallel()
	_, l := openOne(t, vfs.NewMem(), LogConfig{Durable: true}.WithDefaults())
	made := func(seq int32) batch.View {
		b := batch.NewBuilder(batch.None)
		b.SetProducer(7, 0, seq)
		b.Append(1_000_000, nil, []byte("old"))
		v, err := b.Bytes()
		if err != nil {
			t.Fatal(err)
		}
		return append(batch.View(nil), v...)
	}
	for seq := range int32(2) {
		if _, err := l.Append(made(seq), Append{}); err != nil {
			t.Fatal(err)
		}
	}
	known := func() bool {
		t.Helper()
		a, err := l.Append(made(0), Append{})
		if err != nil {
			t.Fatal(err)
		}
		return a.Duplicate
	}
	retain := func(at time.Time) {
		t.Helper()
		if _, err := l.Retain(steady.At(at)); err != nil {
			t.Fatal(err)
		}
	}
	retain(time.Now())
	if !known() {
		t.Error("appended twice after retention")
	}
	if err := l.TruncateTo(1); err != nil {
		t.Fatal(err)
	}
	retain(time.Now())
	if !known() {
		t.Error("appended twice after a truncation")
	}
	retain(time.Now().Add(25 * time.Hour))
	if known() {
		t.Error("still known after a day")
	}
}

// TestDuplicateOfOldRecordsInOpenLog: the same without a restart. The timestamps of records do not
// tell when their producer was last active.
func TestDuplicateOfOldRecordsInOpenLog(t *testing.T) {
	t.Parallel()
	made := func() batch.View {
		b := batch.NewBuilder(batch.None)
		b.SetProducer(7, 0, 0)
		b.Append(1_000_000, nil, []byte("old"))
		v, err := b.Bytes()
		if err != nil {
			t.Fatal(err)
		}
		return append(batch.View(nil), v...)
	}
	mem := vfs.NewMem()
	cfg := LogConfig{Durable: true, ProducerExpiry: 24 * time.Hour}.WithDefaults()
	d, l := openOne(t, mem, cfg)
	if _, err := l.Append(made(), Append{LeaderEpoch: 1}); err != nil {
		t.Fatal(err)
	}
	again := func(when string) {
		t.Helper()
		if a, err := l.Append(made(), Append{LeaderEpoch: 1}); err != nil || !a.Duplicate || a.First != 0 {
			t.Fatalf("%s: %+v, %v", when, a, err)
		}
	}
	now := time.Now()
	if _, err := l.Retain(steady.At(now)); err != nil {
		t.Fatal(err)
	}
	again("after retention looked")
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	d, l = openOne(t, mem, cfg)
	if _, err := l.Retain(steady.At(now)); err != nil {
		t.Fatal(err)
	}
	again("after a clean restart")
	if _, err := l.Retain(steady.At(now.Add(25 * time.Hour))); err != nil {
		t.Fatal(err)
	}
	if ps, err := l.Producers(); err != nil || len(ps) != 0 {
		t.Fatalf("a producer that is not heard of for a day stays: %+v, %v", ps, err)
	}
	d.Abandon()
}

// TestFollowerIndexesEveryAbort: one append of a follower contains the abort of a transaction and
// the beginning of the producer's next one. Consumers of the follower also learn that the next one
// was aborted, even if they read only up to the beginning of another producer's transaction.
func TestFollowerIndexesEveryAbort(t *testing.T) {
	t.Parallel()
	for _, together := range []bool{false, true} {
		d, l := openOne(t, vfs.NewMem(), LogConfig{}.WithDefaults())
		at := int64(0)
		data := func(pid int64, epoch int16, n int) batch.View {
			b := batch.NewBuilder(batch.None)
			b.SetBaseOffset(at)
			b.SetProducer(pid, epoch, 0)
			b.SetTransactional(true)
			for range n {
				b.Append(1, nil, []byte("x"))
			}
			v, err := b.Bytes()
			if err != nil {
				t.Fatal(err)
			}
			at += int64(n)
			return bytes.Clone(v)
		}
		end := func(pid int64, epoch int16) batch.View {
			v := marker(t, pid, epoch, true, 5)
			v.SetBaseOffset(at)
			at++
			return v
		}
		vs := []batch.View{data(1, 0, 1), end(1, 1), data(1, 1, 2), data(2, 0, 1)}
		if !together {
			for _, v := range vs {
				if _, err := l.Append(v, Append{Origin: Replication}); err != nil {
					t.Fatal(err)
				}
			}
		} else if _, err := l.AppendAll(vs, Append{Origin: Replication}); err != nil {
			t.Fatal(err)
		}
		if _, err := l.AppendAll([]batch.View{end(1, 2), end(2, 1)}, Append{Origin: Replication}); err != nil {
			t.Fatal(err)
		}
		// Offsets 2 and 3 are the second transaction of producer 1, 4 is that of
		// producer 2.
		a, err := l.Aborted(1, 4)
		if err != nil || len(a) != 2 || a[1].FirstOffset != 2 || a[1].LastOffset != 5 {
			t.Fatalf("together %v: a reader of [1, 4) is told of %+v, %v", together, a, err)
		}
		d.Abandon()
	}
}

// TestStableBoundIsSetBeforeLogEnd: whoever reads a log end behind a transaction's first batch also
// reads that the batch is unstable; otherwise the last stable offset would pass it.
func TestStableBoundIsSetBeforeLogEnd(t *testing.T) {
	t.Parallel()
	d, l := openOne(t, vfs.NewMem(), LogConfig{}.WithDefaults())
	b := batch.NewBuilder(batch.None)
	b.SetProducer(1, 0, batch.NoSequence)
	b.SetTransactional(true)
	b.Append(1, nil, []byte("x"))
	data, err := b.Bytes()
	if err != nil {
		t.Fatal(err)
	}
	over := make(chan struct{})
	defer d.Abandon()
	defer func() { <-over }()
	go func() {
		defer close(over)
		for range 50_000 { // at even offsets a transaction begins, at odd ones it ends
			if _, err := l.Append(data, Append{Origin: Coordinator}); err != nil {
				t.Error(err)
				return
			}
			if _, err := l.Append(marker(t, 1, 0, false, 5), Append{Origin: Coordinator}); err != nil {
				t.Error(err)
				return
			}
			l.SetHighWatermark(l.End())
		}
	}()
	for {
		select {
		case <-over:
			return
		default:
		}
		end := l.End()
		stable := l.StableBound()
		if end%2 == 1 && stable != end-1 && l.End() == end {
			t.Fatalf("log end %d with the transaction open, first unstable offset %d", end, stable)
		}
	}
}
