// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"bytes"
	"errors"
	"strings"
	"syscall"
	"testing"
	"time"

	"gregor/internal/base/steady"
	"gregor/internal/base/vfs"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

// abortOne appends a transaction of one record and aborts it.
func abortOne(t *testing.T, l *Log) {
	t.Helper()
	b := batch.NewBuilder(batch.None)
	b.SetProducer(7, 0, 0)
	b.SetTransactional(true)
	b.Append(simNow, nil, []byte("v"))
	v, err := b.Bytes()
	if err != nil {
		t.Fatal(err)
	}
	if _, err = l.Append(bytes.Clone(v), Append{}); err != nil {
		t.Fatal(err)
	}
	if _, err := l.Append(marker(t, 7, 0, true, 1), Append{Origin: Coordinator}); err != nil {
		t.Fatal(err)
	}
	if err := l.Flush(); err != nil {
		t.Fatal(err)
	}
	l.SetHighWatermark(l.End())
}

func wantAborted(t *testing.T, l *Log) {
	t.Helper()
	ts, err := l.Aborted(0, l.End())
	if err != nil || len(ts) != 1 || ts[0].FirstOffset != 0 || ts[0].LastOffset != 1 {
		t.Errorf("aborted %v, %v", ts, err)
	}
}

// TestAbortedTxnsSurviveFullDisk: if the disk has no space for the transaction index of a rolled
// segment at the stop, aborted transactions do not appear as committed afterwards.
func TestAbortedTxnsSurviveFullDisk(t *testing.T) {
	t.Parallel()
	mem := vfs.NewMem()
	full := vfs.NewFaulty(mem)
	d, l := openOne(t, full, LogConfig{Durable: true}.WithDefaults())
	abortOne(t, l)
	full.Add(vfs.Rule{Ops: vfs.OpCreate, Path: "*.txnindex", Err: syscall.ENOSPC})
	if err := l.Roll(); err != nil {
		t.Fatal(err)
	}
	assert.NoError(t, d.Close())
	d, l = openOne(t, mem, LogConfig{Durable: true}.WithDefaults())
	assert.Equal(t, "the stop counts as clean", d.lastStop.clean, false)
	wantAborted(t, l)
}

// TestAStopOnAFullDiskSyncsTheRecordsAndSucceeds lets each file of a clean stop be the one that does not fit.
func TestAStopOnAFullDiskSyncsTheRecordsAndSucceeds(t *testing.T) {
	t.Parallel()
	for _, file := range []string{"*.timeindex", "*.snapshot*", epochCheckpointName + "*", catalogueName + "*", cleanShutdownName + "*"} {
		mem := vfs.NewMem()
		full := vfs.NewFaulty(mem)
		d, l := openOne(t, full, LogConfig{}.WithDefaults())
		abortOne(t, l)
		end := l.End()
		full.Add(vfs.Rule{Ops: vfs.OpCreate | vfs.OpWrite, Path: file, Err: syscall.ENOSPC})
		assert.NoError(t, d.Close())

		d, l = openOne(t, mem.CrashClone(func(int64) int64 { return 0 }), LogConfig{}.WithDefaults())
		assert.Equal(t, file+": the stop counts as clean", d.lastStop.clean, false)
		assert.Equal(t, file+": the end after a power cut", l.End(), end)
	}
}

func TestAStopFailsIfAFullDiskDoesNotSyncTheRecords(t *testing.T) {
	t.Parallel()
	full := vfs.NewFaulty(vfs.NewMem())
	d, l := openOne(t, full, LogConfig{}.WithDefaults())
	abortOne(t, l)
	full.Add(vfs.Rule{Ops: vfs.OpCreate | vfs.OpSync | vfs.OpSyncFS, Err: syscall.ENOSPC})
	if err := d.Close(); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("the stop ends with the error %v, want a lack of space", err)
	}
}

// TestDamagedTransactionIndex: the index is also rebuilt for the active segment after a clean stop,
// and for a segment that becomes the last one by a truncation.
func TestDamagedTransactionIndex(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"catalogue", "without", "cut"} {
		mem := vfs.NewMem()
		d, l := openOne(t, mem, LogConfig{Durable: true}.WithDefaults())
		abortOne(t, l)
		if name == "cut" {
			if err := l.Roll(); err != nil {
				t.Fatal(err)
			}
		}
		appendAt(t, l, simNow, 3)
		if err := d.Close(); err != nil {
			t.Fatal(err)
		}
		if name == "without" {
			if err := mem.Remove("/data/" + catalogueName); err != nil {
				t.Fatal(err)
			}
		}
		flip(t, mem, "/data/t-0/00000000000000000000.txnindex", 0)
		d, l = openOne(t, mem, LogConfig{Durable: true}.WithDefaults())
		if name == "cut" {
			if err := l.TruncateTo(2); err != nil {
				t.Fatal(name, err)
			}
		}
		wantAborted(t, l)
		if _, err := l.Append(testBatch(1, simNow, 10), Append{}); err != nil {
			t.Error(name, err)
		}
		if err := d.Close(); err != nil {
			t.Fatal(err)
		}
		_, l = openOne(t, mem, LogConfig{Durable: true}.WithDefaults())
		wantAborted(t, l)
	}
}

// TestCloseRemovesDeletedSegments: a start after a clean stop lists no log directories, so files
// that still wait for their deletion would stay for ever.
func TestCloseRemovesDeletedSegments(t *testing.T) {
	t.Parallel()
	mem := vfs.NewMem()
	c := LogConfig{Durable: true, SegmentBytes: 500, Delete: true, Retention: time.Hour, RetentionBytes: -1}.WithDefaults()
	for round := range 3 {
		d, l := openOne(t, mem, c)
		for range 5 {
			appendAt(t, l, simNow, 3)
		}
		if err := l.Flush(); err != nil {
			t.Fatal(err)
		}
		l.SetHighWatermark(l.End())
		if n, err := l.Retain(steady.At(time.UnixMilli(simNow).Add(2 * time.Hour))); n == 0 || err != nil {
			t.Fatal(n, err)
		}
		appendAt(t, l, simNow, 1)
		if err := d.Close(); err != nil {
			t.Fatal(err)
		}
		entries, err := mem.List("/data/t-0")
		if err != nil {
			t.Fatal(err)
		}
		var logs, snapshots int
		for _, e := range entries {
			switch {
			case strings.Contains(e.Name(), ".deleted"):
				t.Errorf("round %d: %s", round, e.Name())
			case strings.HasSuffix(e.Name(), ".log"):
				logs++
			case strings.HasSuffix(e.Name(), ".snapshot"):
				snapshots++
			}
		}
		if snapshots > logs+1 {
			t.Errorf("round %d: %d segments and %d snapshots", round, logs, snapshots)
		}
	}
}

// TestDirectoryIDIsStable: a directory that a version of Kafka without directory ids has created
// gets an id once.
func TestDirectoryIDIsStable(t *testing.T) {
	t.Parallel()
	mem := vfs.NewMem()
	if err := mem.MkdirAll("/data"); err != nil {
		t.Fatal(err)
	}
	f, err := mem.Create("/data/" + metaPropertiesName)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := f.WriteAt([]byte("version=1\ncluster.id=c\nnode.id=1\n"), 0); err != nil {
		t.Fatal(err)
	}
	d := openTestDir(t, mem, "/data", Events{})
	id := d.ID()
	d.Abandon()
	mem.Kill()
	d = openTestDir(t, mem, "/data", Events{})
	if d.ID() != id {
		t.Errorf("the directory was %x, and is %x after a restart", id, d.ID())
	}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
}
