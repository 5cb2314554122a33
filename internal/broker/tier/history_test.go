// SPDX-License-Identifier: Apache-2.0

package tier

import (
	"bytes"
	"errors"
	"io"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/storage"
	"gregor/internal/broker/tier/plan"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

func openLogOn(t *testing.T, disk vfs.FS, c storage.LogConfig) *storage.Log {
	dir := assert.Must(storage.OpenDir(storage.DirConfig{FS: disk, Path: "/data", NodeID: 1}))
	t.Cleanup(dir.Abandon)
	c.Create, c.FileDeleteDelay = true, -1
	return assert.Must(dir.Open(storage.Name{Topic: "t"}, testTopicID, c))
}

// appendBatch appends one record, in a transaction of producer 7 if it is transactional, and returns the stored batch.
func appendBatch(log *storage.Log, size int, transactional bool) batch.View {
	b := batch.NewBuilder(batch.None)
	if transactional {
		b.SetProducer(7, 0, 0)
		b.SetTransactional(true)
	}
	b.Append(1000, []byte("key"), make([]byte, size))
	v := batch.View(bytes.Clone(assert.Must(b.Bytes())))
	assert.Must(log.Append(v, storage.Append{}))
	return v
}

// compactFirstSegment leaves only some batches of it.
func compactFirstSegment(t *testing.T, log *storage.Log, kept ...batch.View) {
	out := assert.Must(log.NewCleaned(0))
	for _, v := range kept {
		assert.NoError(t, out.Append(v))
	}
	assert.NoError(t, log.Replace([]int64{0}, out))
}

func contentOfLog(t *testing.T, log *storage.Log) *objectContent {
	unlimited := &pace{rate: func() int64 { return 1 << 40 }}
	return &objectContent{ctx: t.Context(), rate: unlimited, now: time.Now, log: log, offsets: plan.Range{Next: log.End()}}
}

func TestALogThatWasCompactedIsUploadedAfterARestart(t *testing.T) {
	t.Parallel()
	disk := vfs.NewMem()
	log := openLogOn(t, disk, storage.LogConfig{Compact: true}.WithDefaults())
	var kept []batch.View
	var want []byte
	for i, size := range []int{10, 10, 10, 10, uploadReadBytes, 10, uploadReadBytes, 10, 10, 10, 10} {
		v := appendBatch(log, size, false)
		if i%2 == 0 {
			kept, want = append(kept, v), append(want, v...)
		}
	}
	assert.NoError(t, log.Roll())
	compactFirstSegment(t, log, kept...)
	assert.NoError(t, log.Dir().Close())

	object, err := io.ReadAll(contentOfLog(t, openLogOn(t, disk, storage.LogConfig{Tiered: true}.WithDefaults())))
	assert.NoError(t, err)
	assert.Equal(t, "the object begins with the batches", bytes.HasPrefix(object, want), true)
}

func TestAnObjectNeverLacksTheAbortsOfItsRecords(t *testing.T) {
	t.Parallel()
	log := openLogOn(t, vfs.NewMem(), storage.LogConfig{Compact: true}.WithDefaults())
	appendBatch(log, uploadReadBytes, true)
	marker := batch.EndTxnMarker(batch.Abort, 1000, 7, 0, 0)
	assert.Must(log.Append(marker, storage.Append{Origin: storage.Coordinator}))
	assert.NoError(t, log.Roll())

	content := contentOfLog(t, log)
	assert.Must(content.Read(make([]byte, 1)))
	compactFirstSegment(t, log, marker)
	if _, err := io.ReadAll(content); !errors.Is(err, errAbortedGone) {
		t.Errorf("an upload that compaction has overtaken ends with %v, want %v", err, errAbortedGone)
	}
}

func TestAnUploadThatDeleteRecordsOvertakesReportsNoDamage(t *testing.T) {
	t.Parallel()
	for _, duringRead := range []bool{false, true} {
		disk := vfs.NewFaulty(vfs.NewMem())
		log := openLogOn(t, disk, storage.LogConfig{Tiered: true}.WithDefaults())
		for range 3 {
			appendBatch(log, uploadReadBytes, false)
		}
		assert.NoError(t, log.Roll())
		log.SetHighWatermark(log.End())

		content := contentOfLog(t, log)
		assert.Must(content.Read(make([]byte, 1)))
		trim := sync.OnceFunc(func() { assert.NoError(t, log.IncrementStart(2)) })
		if duringRead {
			disk.Add(vfs.Rule{Ops: vfs.OpRead, Path: "*.log", Before: func(vfs.Call) { trim() }})
		} else {
			trim()
		}
		if _, err := io.ReadAll(content); !errors.Is(err, errStartMoved) {
			t.Errorf("trimmed during a read: %v; the upload ends with %v, want %v", duringRead, err, errStartMoved)
		}
	}
}

func TestACopyThatCompactionHasPassedIsReplacedAfterItHasEnded(t *testing.T) {
	t.Parallel()
	settings := testSettings("gregor.backup.enable=true")
	synctest.Test(t, func(t *testing.T) {
		b := startTestBroker(t, settings)
		b.apply(topicSetting("remote.storage.enable", "false"), topicSetting("local.retention.bytes", "-2"))
		b.addSegment(10, 10)
		b.settle()
		first := b.keys("/d/")

		b.cleaned.Store(20)
		b.addSegment(10, 10)
		b.settle()
		pointer, _ := b.image.Load().Pointer(testTopicID, 0)
		assert.Equal(t, "the copy's offsets", [2]int64{pointer.Start, pointer.End}, [2]int64{0, 20})
		assert.Equal(t, "objects of the first copy", len(first), 1)
		assert.Equal(t, "whole copies", b.pauses.Load(), 1)
	})
}

func TestACopyIsReplacedOnceAfterLostRecordsHaveReturned(t *testing.T) {
	t.Parallel()
	settings := testSettings("gregor.backup.enable=true")
	synctest.Test(t, func(t *testing.T) {
		b := startTestBroker(t, settings)
		b.apply(topicSetting("remote.storage.enable", "false"), topicSetting("local.retention.bytes", "-2"))
		b.addSegment(10, 10)
		b.settle()
		pointer := func() meta.Pointer {
			p, _ := b.image.Load().Pointer(testTopicID, 0)
			return p
		}
		first := pointer()

		b.returned.Store(true)
		b.settle()
		second := pointer()
		assert.Equal(t, "the copy is a new one", second.Manifest != first.Manifest, true)
		assert.Equal(t, "the copy's offsets", [2]int64{second.Start, second.End}, [2]int64{0, 10})
		b.settle()
		assert.Equal(t, "the copy afterwards", pointer(), second)
	})
}
