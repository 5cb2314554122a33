// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"bytes"
	"math/rand/v2"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/steady"
	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage/producer"
	"gregor/internal/broker/storage/segment"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

// tieredLog has one producer, whose batches fill the first segment and are uploaded.
type tieredLog struct {
	*Log
	t    *testing.T
	disk *vfs.Mem
}

const uploadedBatches = producer.Retained

func (l *tieredLog) succeed(err error) {
	l.t.Helper()
	if err != nil {
		l.t.Fatal(err)
	}
}

func (l *tieredLog) openOn(disk *vfs.Mem) {
	if l.Log != nil {
		l.dir.Abandon()
	}
	d := openTestDir(l.t, disk, "/data", Events{Uploaded: func(*Log) int64 { return uploadedBatches }})
	l.t.Cleanup(d.Abandon)
	log, err := d.Open(Name{"t", 0}, testID, LogConfig{
		Create: true, Durable: true, Tiered: true, Delete: true, RetentionBytes: 1,
	}.WithDefaults())
	l.succeed(err)
	l.Log, l.disk = log, disk
}

func (l *tieredLog) send(sequence int32) (Appended, error) {
	b := batch.NewBuilder(batch.None)
	b.SetProducer(1, 0, sequence)
	b.Append(time.Now().UnixMilli(), nil, []byte("v"))
	v, err := b.Bytes()
	l.succeed(err)
	return l.Append(bytes.Clone(v), Append{})
}

func (l *tieredLog) fill() {
	for sequence := range int32(uploadedBatches) {
		_, err := l.send(sequence)
		l.succeed(err)
	}
	l.succeed(l.Roll())
	_, err := l.Append(testBatch(1, time.Now().UnixMilli(), 10), Append{})
	l.succeed(err)
	l.SetHighWatermark(uploadedBatches)
	synctest.Wait()
}

func (l *tieredLog) deleteUploaded() {
	_, err := l.Retain(steady.At(time.Now()))
	l.succeed(err)
}

func (l *tieredLog) kill()     { l.openOn(l.disk.CrashClone(func(int64) int64 { return 1 })) }
func (l *tieredLog) cutPower() { l.openOn(l.disk.CrashClone(func(int64) int64 { return 0 })) }

// The deletions of segments can reach the disk in any order.
func TestProducersAfterAPartlyUndoneDeletion(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := &tieredLog{t: t}
		l.openOn(vfs.NewMem())
		_, err := l.send(0)
		l.succeed(err)
		l.succeed(l.Roll())
		l.fill()
		l.deleteUploaded()
		disk := l.disk
		for seed := range uint64(100) {
			l.openOn(disk.CrashClone(rand.New(rand.NewPCG(seed, 0)).Int64N))
			got, err := l.send(1)
			if err != nil || !got.Duplicate || got.First != 1 {
				t.Fatalf("seed %d: retry of a batch of a deleted segment: %+v, %v; want a duplicate at offset 1", seed, got, err)
			}
			got, err = l.send(uploadedBatches)
			if err != nil || got.Duplicate {
				t.Fatalf("seed %d: the next batch: %+v, %v; want it appended", seed, got, err)
			}
		}
	})
}

func TestRetriesOfUploadedBatches(t *testing.T) {
	t.Parallel()
	for name, events := range map[string]func(*tieredLog){
		"kill": func(l *tieredLog) {
			l.deleteUploaded()
			l.kill()
		},
		"power cut that brings the segment back": func(l *tieredLog) {
			l.succeed(l.dir.checkpoints.write())
			l.deleteUploaded()
			l.cutPower()
		},
		"segment that was sealed without a snapshot": func(l *tieredLog) {
			l.succeed(l.disk.Remove(filepath.Join(l.path, segment.FileName(uploadedBatches, segment.SnapshotSuffix))))
			l.deleteUploaded()
			l.kill()
		},
		"truncation to the local start": func(l *tieredLog) {
			l.deleteUploaded()
			l.succeed(l.TruncateTo(uploadedBatches))
		},
		"truncation and power cut": func(l *tieredLog) {
			l.deleteUploaded()
			l.succeed(l.TruncateTo(uploadedBatches))
			l.cutPower()
		},
		"new follower": func(l *tieredLog) {
			snapshot := assert.Must(l.ProducerSnapshot(uploadedBatches))
			l.openOn(vfs.NewMem())
			l.succeed(l.RestartAt(uploadedBatches, snapshot))
			l.kill()
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := &tieredLog{t: t}
				l.openOn(vfs.NewMem())
				l.fill()
				events(l)
				if l.Start() != uploadedBatches {
					t.Fatalf("the log starts at %d, want %d", l.Start(), uploadedBatches)
				}
				for sequence := range int32(uploadedBatches) {
					got, err := l.send(sequence)
					if err != nil || !got.Duplicate || got.First != int64(sequence) {
						t.Fatalf("retry of sequence %d: %+v, %v; want a duplicate with that offset", sequence, got, err)
					}
				}
			})
		})
	}
}
