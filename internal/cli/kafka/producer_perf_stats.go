// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"fmt"
	"slices"
	"sync"
	"time"
)

// perfStats counts acknowledged records and their latencies, of which it keeps
// at most half a million for percentiles.
type perfStats struct {
	env      *Env
	start    time.Time
	sampling int64
	every    time.Duration
	steady   bool

	mu        sync.Mutex // guards all below: promises run on the client's goroutine
	silent    bool
	latencies []int64 // ms
	count     int64
	bytes     int64
	sum, max  int64
	window    perfWindow
}

// perfWindow counts the records since the last line of progress.
type perfWindow struct {
	start                  time.Time
	count, bytes, sum, max int64
}

func newPerfStats(e *Env, total, everyMillis int64, steady bool) *perfStats {
	s := &perfStats{
		env: e, start: time.Now(), sampling: total / min(total, 500_000),
		every: time.Duration(everyMillis) * time.Millisecond, steady: steady,
	}
	s.window.start = s.start
	return s
}

// quiet ends the lines of progress.
func (s *perfStats) quiet() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.silent = true
}

func (s *perfStats) record(took time.Duration, size int, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	ms := took.Milliseconds()
	if s.count%s.sampling == 0 {
		s.latencies = append(s.latencies, ms)
	}
	s.count++
	s.bytes += int64(size)
	s.sum += ms
	s.max = max(s.max, ms)
	w := &s.window
	w.count++
	w.bytes += int64(size)
	w.sum += ms
	w.max = max(w.max, ms)
	elapsed := now.Sub(w.start)
	if elapsed < s.every {
		return
	}
	if s.steady && s.count == w.count {
		s.env.println("In steady state.")
	}
	if !s.silent {
		sec := elapsed.Seconds()
		s.env.printf("%d records sent, %.1f records/sec (%.2f MB/sec), %.1f ms avg latency, %.1f ms max latency.\n",
			w.count, float64(w.count)/sec, float64(w.bytes)/sec/(1<<20), float64(w.sum)/float64(w.count), float64(w.max))
	}
	*w = perfWindow{start: now}
}

func (s *perfStats) total() {
	s.mu.Lock()
	defer s.mu.Unlock()
	sec := time.Since(s.start).Seconds()
	slices.Sort(s.latencies)
	at := func(p float64) int64 {
		if len(s.latencies) == 0 {
			return 0
		}
		return s.latencies[min(int(p*float64(len(s.latencies))), len(s.latencies)-1)]
	}
	steady := ""
	if s.steady {
		steady = " steady state"
	}
	avg := "NaN"
	if s.count > 0 {
		avg = fmt.Sprintf("%.2f", float64(s.sum)/float64(s.count))
	}
	s.env.printf("%d%s records sent, %f records/sec (%.2f MB/sec), %s ms avg latency, %.2f ms max latency, %d ms 50th, %d ms 95th, %d ms 99th, %d ms 99.9th.\n",
		s.count, steady, float64(s.count)/sec, float64(s.bytes)/sec/(1<<20), avg, float64(s.max), at(0.5), at(0.95), at(0.99), at(0.999))
}

// printClientMetrics lists values by name, as Kafka's --print-metrics does.
func printClientMetrics(e *Env, values map[string]string) {
	var names []string
	width := 0
	for n := range values {
		names = append(names, n)
		width = max(width, len(n))
	}
	slices.Sort(names)
	e.printf("\n%-*s   %s\n", width, "Metric Name", "Value")
	for _, n := range names {
		e.printf("%-*s : %s\n", width, n, values[n])
	}
}
