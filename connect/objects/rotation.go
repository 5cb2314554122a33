// SPDX-License-Identifier: Apache-2.0

package objects

import (
	"cmp"
	"time"

	"gregor/connect"
)

// rotation decides when a file is complete.
type rotation struct {
	maxRecords             int
	maxBytes               int64
	maxAge, span, schedule time.Duration
	zone                   *time.Location
}

func newRotation(c connect.Config, l layout) rotation {
	r := rotation{
		maxRecords: c.Int("flush.size"), maxBytes: c.Int64("gregor.file.max.bytes"),
		span: c.Millis("rotate.interval.ms"), schedule: c.Millis("rotate.schedule.interval.ms"), zone: l.zone,
	}
	r.maxAge = cmp.Or(c.Millis("gregor.file.max.ms"), max(10*time.Minute, r.span, r.schedule))
	if r.span > 0 && l.extractor == "Wallclock" {
		r.maxAge = min(r.maxAge, r.span)
	}
	return r
}

func (r rotation) isFull(f *openFile) bool {
	return f.Records == r.maxRecords || f.countedBytes >= r.maxBytes
}

func (r rotation) isTooLate(f *openFile, recordTime time.Time) bool {
	return r.span > 0 && recordTime.Sub(f.firstTime) >= r.span
}

// deadline returns when a file that is opened now is complete at the latest.
func (r rotation) deadline(now time.Time) time.Time {
	wait := r.maxAge
	if r.schedule > 0 {
		year, month, day := now.In(r.zone).Date()
		midnight := time.Date(year, month, day, 0, 0, 0, 0, r.zone)
		wait = min(wait, r.schedule-now.Sub(midnight)%r.schedule)
	}
	return now.Add(wait)
}
