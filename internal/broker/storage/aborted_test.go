// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"bytes"
	"errors"
	"fmt"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/steady"
	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage/segment"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

// producedBatch has one record with the oldest of timestamps.
func producedBatch(producerID int64, sequence int32, transactional bool) batch.View {
	b := batch.NewBuilder(batch.None)
	b.SetProducer(producerID, 0, sequence)
	b.SetTransactional(transactional)
	b.Append(1, []byte("key"), []byte("value"))
	return bytes.Clone(assert.Must(b.Bytes()))
}

// addAborted gives an empty log three sealed segments: a record at offset 0, another's at 1, and the abort of the first at 2.
func addAborted(t *testing.T, l *Log) {
	t.Helper()
	for _, v := range []batch.View{producedBatch(7, 0, true), testBatch(1, 1, 10), marker(t, 7, 0, true, 1)} {
		assert.Must(l.Append(v, Append{Origin: Coordinator}))
		assert.NoError(t, l.Roll())
	}
	assert.NoError(t, l.Flush())
	l.SetHighWatermark(l.End())
	l.dir.sealAll()
}

// firstCommitted describes a read of the first batch.
func firstCommitted(l *Log) string {
	slice, aborted, err := l.ReadCommitted(CommittedRead{UpTo: 3, MaxBytes: 1, MinOne: true, Recheck: true})
	switch {
	case errors.As(err, &ErrOffsetOutOfRange{}):
		return "out of range"
	case errors.Is(err, ErrClosed):
		return "closed"
	case err != nil:
		return err.Error()
	case slice.N == 0:
		return "nothing"
	}

	slice.Release()
	return fmt.Sprintf("offset %d, aborted %v", slice.First, aborted)
}

const readWithItsAbort = "offset 0, aborted [{7 0 2 3}]"

func TestAReadUsesOneViewOfTheLog(t *testing.T) {
	t.Parallel()
	retain := func(l *Log) error {
		deleted, err := l.Retain(steady.At(time.UnixMilli(simNow).AddDate(1, 0, 0)))
		assert.Equal(t, "deleted segments", deleted, 3)
		return err
	}
	compact := func(l *Log) error {
		out := assert.Must(l.NewCleaned(0))
		kept := testBatch(1, 1, 10)
		kept.SetBaseOffset(1)
		kept.SetLeaderEpoch(0)
		return errors.Join(out.Append(kept), l.Replace([]int64{0, 1, 2}, out))
	}

	for _, c := range []struct {
		name        string
		deleteDelay time.Duration
		meanwhile   func(*Log) error
		want        string
	}{
		{"retention that keeps the files", time.Minute, retain, readWithItsAbort},
		{"retention that removes them", -1, retain, "out of range"},
		{"compaction that keeps the files", time.Minute, compact, readWithItsAbort},
		{"compaction that removes them", -1, compact, "offset 1, aborted []"},
		{"a truncation of the marker", -1, func(l *Log) error { return l.TruncateTo(2) }, "nothing"},
		{"the deletion after a move", -1, func(l *Log) error { return l.dir.Delete(l.name) }, "closed"},
	} {
		for _, at := range []vfs.Rule{{Ops: vfs.OpRead, Path: "*0.log"}, {Ops: vfs.OpOpen, Path: "*0.txnindex"}} {
			synctest.Test(t, func(t *testing.T) {
				disk := vfs.NewFaulty(vfs.NewMem())
				d, l := openOne(t, disk, LogConfig{Delete: true, RetentionBytes: -1, FileDeleteDelay: c.deleteDelay}.WithDefaults())
				defer d.Abandon()
				addAborted(t, l)

				at.Times, at.Before = 1, func(vfs.Call) {
					assert.NoError(t, c.meanwhile(l))
					synctest.Wait()
				}
				disk.Add(at)
				assert.Equal(t, fmt.Sprintf("a read with %s at %s", c.name, at.Path), firstCommitted(l), c.want)
			})
		}
	}
}

func TestALostTransactionIndexIsRebuilt(t *testing.T) {
	t.Parallel()
	const path = "/data/t-0/00000000000000000002"
	for _, then := range []string{"nothing", "a clean stop", "a kill"} {
		for _, lost := range [][]string{{segment.TxnSuffix}, {segment.TxnSuffix, segment.SnapshotSuffix}} {
			disk := vfs.NewMem()
			d, l := openOne(t, disk, LogConfig{}.WithDefaults())
			addAborted(t, l)
			assert.NoError(t, d.checkpoints.write())
			for _, suffix := range lost {
				assert.NoError(t, disk.Remove(path+suffix))
			}

			switch then {
			case "a clean stop":
				assert.NoError(t, d.Close())
				d, l = openOne(t, disk, LogConfig{}.WithDefaults())
			case "a kill":
				d.Abandon()
				d, l = openOne(t, disk, LogConfig{}.WithDefaults())
			}
			l.SetHighWatermark(l.End())

			what := fmt.Sprintf("without %v, after %s: ", lost, then)
			assert.Equal(t, what+"the read", firstCommitted(l), readWithItsAbort)
			rebuilt, _ := vfs.ReadFile(disk, path+segment.TxnSuffix)
			assert.Equal(t, what+"bytes of the new file", len(rebuilt), 34)
			d.Abandon()
		}
	}
}

func TestOnlySegmentsFromTheFirstAbortOnHaveATransactionIndex(t *testing.T) {
	t.Parallel()
	disk := vfs.NewMem()
	d, l := openOne(t, disk, LogConfig{}.WithDefaults())
	addAborted(t, l)
	addSegments(t, l, 1)
	assert.NoError(t, d.Close())

	for base, want := range []bool{false, false, true, true, true} {
		_, err := disk.Stat("/data/t-0/" + segment.FileName(int64(base), segment.TxnSuffix))
		assert.Equal(t, fmt.Sprint("the segment at ", base, " has one"), err == nil, want)
	}
}

func TestAFailedRenameLeavesTheTransactionIndex(t *testing.T) {
	t.Parallel()
	disk := vfs.NewFaulty(vfs.NewMem())
	d, l := openOne(t, disk, LogConfig{}.WithDefaults())
	defer d.Abandon()
	addAborted(t, l)

	disk.Add(vfs.Rule{Ops: vfs.OpRename, Path: "*2.log", Err: syscall.ENOSPC})
	assert.Equal(t, "the truncation fails", errors.Is(l.TruncateFully(0), ErrNoSpace), true)
	assert.Must(disk.Stat("/data/t-0/00000000000000000002.txnindex"))
}

// The other replica is less compacted, and still has an aborted record whose entry this one has removed.
func TestARepairBringsBackNoAbortedRecord(t *testing.T) {
	t.Parallel()
	disk := vfs.NewMem()
	d, l := openOne(t, disk, LogConfig{}.WithDefaults())
	defer d.Abandon()
	kept, abort := testBatch(1, 1, 10), marker(t, 7, 0, true, 1)
	for i, v := range []batch.View{kept, abort} {
		v.SetBaseOffset(int64(i + 1))
		assert.Must(l.Append(v, Append{Origin: Replication, History: History{CompactedBelow: 3}}))
		assert.NoError(t, l.Roll())
	}
	l.SetHighWatermark(3)
	flip(t, disk, "/data/t-0/00000000000000000000.log", 70)
	assert.Equal(t, "the damage is found", l.CheckSegment(0) != nil, true)

	revived := producedBatch(7, 0, true)
	revived.SetLeaderEpoch(kept.LeaderEpoch())
	assert.Must(l.Repair(0, func(_ Hole, add func(batch.View) error) (bool, error) {
		return true, errors.Join(add(revived), add(kept))
	}))
	assert.Equal(t, "the read", firstCommitted(l), readWithItsAbort)
	assert.Equal(t, "where a later compaction begins", l.RepairedFrom(), 0)
}
