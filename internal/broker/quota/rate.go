// SPDX-License-Identifier: Apache-2.0

package quota

import (
	"math"
	"time"
)

// Window is the time over which usage is measured: a number of samples (quota.window.num) of the same
// length (quota.window.size.seconds).
type Window struct {
	Samples int
	Size    time.Duration
}

// DefaultWindow has the defaults of Kafka's settings.
var DefaultWindow = Window{Samples: 11, Size: time.Second}

func (w Window) millis() int64 { return w.Size.Milliseconds() }

// Rate measures a quantity per second, as the classes Rate and SampledStat of Kafka do. Times are in
// milliseconds since any fixed time. The zero value is ready to use.
type Rate struct {
	samples []sample // at most one more than the window has
	current int
}

// sample is the sum of what was recorded from start on.
type sample struct {
	sum         float64
	start, last int64 // last is the time of the latest record
}

// Record adds value, which may be negative to take an earlier one back.
func (r *Rate) Record(w Window, value float64, now int64) {
	if len(r.samples) == 0 {
		r.samples = append(r.samples, sample{start: now, last: now})
	}
	if now-r.samples[r.current].start >= w.millis() {
		r.current = (r.current + 1) % (w.Samples + 1)
		if r.current >= len(r.samples) {
			r.samples = append(r.samples, sample{})
		}
		r.samples[r.current] = sample{start: now}
	}
	s := &r.samples[r.current]
	s.sum += value
	s.last = now
}

// Measure returns the rate per second.
func (r *Rate) Measure(w Window, now int64) float64 {
	sum, elapsed := r.measure(w, now)
	return sum / (elapsed / 1000)
}

// measure returns the sum of the window and the time over which it was recorded, in milliseconds.
func (r *Rate) measure(w Window, now int64) (sum, elapsed float64) {
	oldest := now
	for i := range r.samples {
		s := &r.samples[i]
		if now-s.last >= int64(w.Samples)*w.millis() {
			*s = sample{start: now, last: now}
		}
		sum += s.sum
		oldest = min(oldest, s.start)
	}
	// A short history counts as if all but the last window were complete. Otherwise the first
	// request of a client would exceed every quota.
	took := now - oldest
	if missing := int64(w.Samples-1) - took/w.millis(); missing > 0 {
		took += missing * w.millis()
	}
	return sum, float64(max(took, 1))
}

// Throttle returns how long to record nothing until the rate is down to limit. It is 0 if the rate does
// not exceed it.
func (r *Rate) Throttle(w Window, limit float64, now int64) time.Duration {
	sum, elapsed := r.measure(w, now)
	rate := sum / (elapsed / 1000)
	if rate <= limit {
		return 0
	}
	return milliseconds((rate - limit) / limit * elapsed)
}

// maxThrottle is the longest throttle time: the largest number of milliseconds that fits a response.
const maxThrottle = math.MaxInt32

func milliseconds(ms float64) time.Duration {
	return time.Duration(min(math.Floor(ms+0.5), maxThrottle)) * time.Millisecond
}
