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

func TestFutureTimestampsDoNotKeepUploadedSegments(t *testing.T) {
	for name, c := range map[string]struct {
		tiered       bool
		uploaded     int64
		after        time.Duration
		wantStart    int64
		wantSegments int
	}{
		"uploaded":                     {true, 3, 2 * time.Hour, 3, 1},
		"not uploaded, so only rolled": {true, 0, 2 * time.Hour, 0, 2},
		"written within the retention": {true, 3, time.Minute, 0, 1},
		"not tiered":                   {false, 3, 2 * time.Hour, 0, 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d := openTestDir(t, vfs.NewMem(), "/data", Events{Uploaded: func(*Log) int64 { return c.uploaded }})
				defer d.Abandon()
				cfg := LogConfig{Create: true, Tiered: c.tiered, Delete: true, Retention: time.Hour, RetentionBytes: -1}.WithDefaults()
				l := assert.Must(d.Open(Name{"t", 0}, testID, cfg))
				assert.Must(l.Append(testBatch(3, time.Now().AddDate(1, 0, 0).UnixMilli(), 10), Append{}))
				l.SetHighWatermark(3)

				now := time.Now().Add(c.after)
				assert.Equal(t, "past the total retention", l.IsOlder(0, 3, time.Hour, steady.At(now)), false)
				for range 2 { // The first round rolls the segment.
					assert.Must(l.Retain(steady.At(now)))
					synctest.Wait()
				}

				assert.Equal(t, "local start", l.Start(), c.wantStart)
				assert.Equal(t, "segments", len(assert.Must(l.Segments())), c.wantSegments)
			})
		})
	}
}
