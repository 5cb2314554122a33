// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"gregor/internal/base/steady"
	"gregor/internal/base/vfs"
	"gregor/internal/protocol/batch"
)

// restartable is one log on a disk in memory.
type restartable struct {
	*Log
	t      *testing.T
	disk   vfs.FS
	config LogConfig
}

func newRestartable(t *testing.T, config LogConfig) *restartable {
	config.Create = true
	r := &restartable{t: t, disk: vfs.NewMem(), config: config}
	r.reopen()
	t.Cleanup(func() { r.dir.Abandon() })
	return r
}

func (r *restartable) reopen() {
	var err error
	r.Log, err = openTestDir(r.t, r.disk, "/d", Events{}).Open(Name{"t", 0}, testID, r.config)
	r.ok(err)
}

func (r *restartable) ok(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

// copyBatch replicates a compressed batch whose header claims a largest timestamp.
func (r *restartable) copyBatch(claimed int64, times ...int64) {
	b := batch.NewBuilder(batch.Snappy)
	b.SetBaseOffset(r.End())
	b.SetLeaderEpoch(0)
	for _, ts := range times {
		b.Append(ts, nil, nil)
	}
	v, err := b.Bytes()
	r.ok(err)
	v.SetMaxTimestamp(claimed, false)
	v.UpdateCRC()
	_, err = r.Append(v, Append{Origin: Replication})
	r.ok(err)
	r.SetHighWatermark(r.End())
}

// wantSearches compares all searches with the timestamps of the records, by offset.
func (r *restartable) wantSearches(times []int64) {
	r.t.Helper()
	live := times[r.Start():]
	for _, ts := range append(slices.Clone(times), slices.Max(times)+1) {
		want := int64(slices.IndexFunc(live, func(x int64) bool { return x >= ts }))
		got, found, err := r.OffsetForTimestamp(ts)
		if err != nil || found != (want >= 0) || (found && got.Offset != r.Start()+want) {
			r.t.Fatalf("search for %d = %+v, %v (%v), want index %d from offset %d", ts, got, found, err, want, r.Start())
		}
	}
	want := r.Start() + int64(slices.Index(live, slices.Max(live)))
	if got, found, err := r.MaxTimestamp(); !found || got.Offset != want {
		r.t.Fatalf("largest timestamp = %+v, %v (%v), want offset %d", got, found, err, want)
	}
}

func TestSearchesGoByTheRecordsOfStoredBatches(t *testing.T) {
	t.Parallel()
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 3))
		r := newRestartable(t, LogConfig{SegmentBytes: 500, IndexInterval: 100}.WithDefaults())
		var times []int64
		for round := range 4 {
			for range 8 {
				base := int64(len(times))
				pair := []int64{base + random.Int64N(50), base + random.Int64N(50)}
				claims := []int64{-1, 0, pair[0], 500, slices.Max(pair), slices.Max(pair), slices.Max(pair)}
				r.copyBatch(claims[random.IntN(len(claims))], pair...)
				times = append(times, pair...)
			}
			if round%2 == 1 {
				r.times.unsavedBytes.Store(0)
				r.ok(r.dir.Close())
				r.reopen()
			}
			r.ok(r.Flush())
			r.wantSearches(times)

			r.times.unsavedBytes.Store(unsavedTimesBytes)
			r.times.save()
			times = times[:len(times)-6]
			r.ok(r.TruncateTo(int64(len(times))))
			r.ok(r.IncrementStart(r.Start() + random.Int64N(9)))
		}
		r.wantSearches(times)
	}
}

func TestRetentionGoesByTheRecordsOfStoredBatches(t *testing.T) {
	t.Parallel()
	r := newRestartable(t, LogConfig{Delete: true, RetentionBytes: -1}.WithDefaults())
	r.copyBatch(5, 5, 9)
	r.ok(r.Roll())
	r.copyBatch(5, 5, time.Now().UnixMilli())
	for _, c := range []struct{ days, start int }{{0, 2}, {8, 4}} {
		_, err := r.Retain(steady.At(time.Now().AddDate(0, 0, c.days)))
		if err != nil || r.Start() != int64(c.start) {
			t.Errorf("after %d days the log starts at %d (%v), want %d", c.days, r.Start(), err, c.start)
		}
	}
}

func TestCheckedTimesOutlastARestart(t *testing.T) {
	t.Parallel()
	r := newRestartable(t, LogConfig{}.WithDefaults())
	_, err := r.Append(testBatch(1, 1, unsavedTimesBytes), Append{})
	r.ok(err)
	r.copyBatch(1, 1)
	r.ok(r.dir.Close())

	r.reopen()
	r.times.lock()()
	if produced, copied := r.TimesRight(0, 1), r.TimesRight(1, 2); !produced || copied {
		t.Errorf("known to be right: the produced batch %v, the copied one %v; want true and false", produced, copied)
	}
}
