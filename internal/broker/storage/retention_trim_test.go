// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/steady"
	"gregor/internal/base/vfs"
	"gregor/internal/testing/assert"
)

func TestATrimFreesTheActiveSegmentOnlyIfItEmptiesIt(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		cfg      LogConfig
		follows  bool
		start    int64
		wantBase int64
	}{
		"leader":               {cfg: LogConfig{Delete: true}, start: 3, wantBase: 3},
		"follower":             {cfg: LogConfig{Delete: true}, follows: true, start: 3, wantBase: 3},
		"tiered, not uploaded": {cfg: LogConfig{Delete: true, Tiered: true}, start: 3, wantBase: 3},
		"no cleanup policy":    {start: 3, wantBase: 3},
		"one record is left":   {cfg: LogConfig{Delete: true}, start: 2},
		"metadata log":         {cfg: LogConfig{Reserve: true}, start: 3},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				mem := vfs.NewMem()
				d := openTestDir(t, mem, "/data", Events{Follows: func(*Log) bool { return c.follows }})
				defer d.Abandon()
				c.cfg.Create, c.cfg.Retention, c.cfg.RetentionBytes = true, -1, -1
				l := assert.Must(d.Open(Name{"t", 0}, testID, c.cfg.WithDefaults()))
				assert.Must(l.Append(testBatch(3, time.Now().UnixMilli(), 10), Append{}))
				l.SetHighWatermark(3)

				assert.NoError(t, l.IncrementStart(c.start))
				assert.Must(l.Retain(steady.At(time.Now())))
				wantBases(t, l, c.wantBase)
				assert.Equal(t, "start and end", []int64{l.Start(), l.End()}, []int64{c.start, 3})

				time.Sleep(2 * time.Minute)
				_, err := mem.Stat("/data/t-0/00000000000000000000.log")
				assert.Equal(t, "the file is gone", err != nil, c.wantBase > 0)
				assert.Must(l.Append(testBatch(1, time.Now().UnixMilli(), 10), Append{}))
				assert.Equal(t, "end after another record", l.End(), 4)
			})
		})
	}
}

func TestATrimBeforeAStopIsFreedAfterIt(t *testing.T) {
	t.Parallel()
	mem := vfs.NewMem()
	cfg := LogConfig{Create: true, Delete: true, Retention: -1, RetentionBytes: -1}.WithDefaults()
	d, l := openOne(t, mem, cfg)
	appendAt(t, l, simNow, 3)
	l.SetHighWatermark(3)
	assert.NoError(t, l.IncrementStart(3))
	assert.NoError(t, d.Close())

	d, l = openOne(t, mem, cfg)
	d.retainAll(steady.At(time.UnixMilli(simNow)))
	wantBases(t, l, 3)
}

func TestRetentionReportsWhatItDeletes(t *testing.T) {
	t.Parallel()
	var got []Deletion
	d := openTestDir(t, vfs.NewMem(), "/data", Events{Deleted: func(_ *Log, x Deletion) { got = append(got, x) }})
	defer d.Abandon()
	cfg := LogConfig{Create: true, Delete: true, Retention: time.Hour, RetentionBytes: -1}.WithDefaults()
	l := assert.Must(d.Open(Name{"t", 0}, testID, cfg))
	for i := range int64(4) {
		assert.NoError(t, l.Roll())
		appendAt(t, l, simNow+i*time.Hour.Milliseconds(), 2)
	}
	l.SetHighWatermark(8)
	each, now := l.Size()/4, time.UnixMilli(simNow)

	assert.NoError(t, l.IncrementStart(3))
	assert.Must(l.Retain(steady.At(now)))
	assert.Must(l.Retain(steady.At(now.Add(150 * time.Minute))))
	cfg.RetentionBytes = each
	l.Configure(cfg)
	assert.Must(l.Retain(steady.At(now)))
	assert.Must(l.Retain(steady.At(now)))

	assert.Equal(t, "deletions", got, []Deletion{
		{Segments: 1, Bytes: each, From: 3, Start: 3},
		{Segments: 1, Bytes: each, From: 3, Start: 4, ByAge: true},
		{Segments: 1, Bytes: each, From: 4, Start: 6},
	})
}

func TestAQueueRollsOnceWhenItsStartEntersTheActiveSegment(t *testing.T) {
	t.Parallel()
	d := openTestDir(t, vfs.NewMem(), "/data", Events{Follows: func(*Log) bool { return true }})
	defer d.Abandon()
	cfg := LogConfig{Create: true, Delete: true, RollsAtStart: true, Retention: -1, RetentionBytes: -1}
	l := assert.Must(d.Open(Name{"t", 0}, testID, cfg.WithDefaults()))
	for _, step := range []struct {
		start int64
		bases []int64
	}{{0, []int64{0}}, {1, []int64{0, 6}}, {5, []int64{0, 6}}, {6, []int64{6}}, {7, []int64{6, 15}}} {
		assert.Must(l.Append(testBatch(3, time.Now().UnixMilli(), 10), Append{}))
		l.SetHighWatermark(l.End())
		assert.NoError(t, l.IncrementStart(step.start))
		assert.Must(l.Retain(steady.At(time.Now())))
		wantBases(t, l, step.bases...)
	}
}
