// SPDX-License-Identifier: Apache-2.0

package quota

import (
	"math"
	"sync"
	"time"
)

// metricsWindow is the window of Kafka's metrics by default: metrics.num.samples samples of
// metrics.sample.window.ms.
var metricsWindow = Window{Samples: 2, Size: 30 * time.Second}

// average is the average of the values of the last minute.
type average struct{ sum, count Rate }

func (a *average) record(value float64, now int64) {
	a.sum.Record(metricsWindow, value, now)
	a.count.Record(metricsWindow, 1, now)
}

// measure returns NaN if there are no values.
func (a *average) measure(now int64) float64 {
	if a == nil {
		return math.NaN()
	}
	sum, _ := a.sum.measure(metricsWindow, now)
	count, _ := a.count.measure(metricsWindow, now)
	return sum / count
}

// Average is the average of the durations of the last minute, for metrics.
type Average struct {
	mu    sync.Mutex // guards all fields; a leaf
	began time.Time  // the first Record
	avg   average
}

// Record adds a duration.
func (a *Average) Record(d time.Duration, now time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.began.IsZero() {
		a.began = now
	}
	a.avg.record(float64(d.Milliseconds()), now.Sub(a.began).Milliseconds())
}

// Measure returns the average in milliseconds, NaN without a value.
func (a *Average) Measure(now time.Time) float64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.avg.measure(now.Sub(a.began).Milliseconds())
}

// Exempt is the time of requests without a quota, in percent of one processor.
type Exempt struct {
	mu    sync.Mutex // guards all fields; a leaf
	began time.Time  // the first Record
	rate  Rate
}

// Record adds the time of a request.
func (e *Exempt) Record(percent float64, now time.Time) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.began.IsZero() {
		e.began = now
	}
	e.rate.Record(metricsWindow, percent, now.Sub(e.began).Milliseconds())
}

// Measure returns the time of the last minute.
func (e *Exempt) Measure(now time.Time) float64 {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.rate.Measure(metricsWindow, now.Sub(e.began).Milliseconds())
}
