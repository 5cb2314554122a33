// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"bytes"
	"errors"
	"strings"
	"sync/atomic"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage/segment"
	"gregor/internal/protocol/batch"
)

// addSegments appends n segments with one record each, and seals them.
func addSegments(t *testing.T, l *Log, n int) {
	t.Helper()
	for range n {
		_, err := l.Append(testBatch(1, simNow, 10), Append{})
		if err := errors.Join(err, l.Roll()); err != nil {
			t.Fatal(err)
		}
	}
	l.dir.sealAll()
}

func wantAbortedCount(t *testing.T, l *Log, from int64, want int) {
	t.Helper()
	if got, err := l.Aborted(from, from+1); err != nil || len(got) != want {
		t.Fatalf("aborted transactions at offset %d: %v, %v; want %d", from, got, err, want)
	}
}

func TestAbortedOfEachSegmentNeedsLinearFileCalls(t *testing.T) {
	t.Parallel()
	const n = 100
	files := vfs.NewFaulty(vfs.NewMem())
	var calls atomic.Int64
	files.Trace(func(c vfs.Call) {
		if strings.HasSuffix(c.Path, segment.TxnSuffix) {
			calls.Add(1)
		}
	})
	_, l := openOne(t, files, LogConfig{}.WithDefaults())
	addSegments(t, l, n)
	var used int64
	for offset := range int64(n) {
		before := calls.Load()
		wantAbortedCount(t, l, offset, 0)
		used += calls.Load() - before
		addSegments(t, l, 1)
	}
	if used < n || used > 5*n {
		t.Fatalf("%d calls for transaction indexes, want %d to %d", used, n, 5*n)
	}
}

func TestAbortedFindsMarkersAfterALongSearch(t *testing.T) {
	t.Parallel()
	for name, keep := range map[string]int64{"at the end": 10, "after a truncation": 5} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, l := openOne(t, vfs.NewMem(), LogConfig{}.WithDefaults())
			b := batch.NewBuilder(batch.None)
			b.SetProducer(1, 0, 0)
			b.SetTransactional(true)
			b.Append(simNow, nil, []byte("v"))
			v, err := b.Bytes()
			if err != nil {
				t.Fatal(err)
			}
			if _, err := l.Append(bytes.Clone(v), Append{}); err != nil {
				t.Fatal(err)
			}
			addSegments(t, l, 9)
			wantAbortedCount(t, l, 0, 0)
			if err := l.TruncateTo(keep); err != nil {
				t.Fatal(err)
			}
			if _, err := l.Append(marker(t, 1, 0, true, 1), Append{Origin: Coordinator}); err != nil {
				t.Fatal(err)
			}
			addSegments(t, l, 9)
			for offset := range keep {
				wantAbortedCount(t, l, offset, 1)
			}
			wantAbortedCount(t, l, keep+1, 0)
			wantAbortedCount(t, l, 0, 1)
		})
	}
}
