// SPDX-License-Identifier: Apache-2.0

package metrics

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"gregor/internal/diagnose/activity"
)

// BytesRead returns what consumers have read of a topic; it is unknown if the topic has no counters.
func (m *Metrics) BytesRead(topic string) int64 {
	topics := *m.topics.Load()
	if t := topics[topic]; t != nil {
		return t.bytesOut.Load()
	} else if len(topics) >= maxTopics {
		return activity.Unknown
	}
	return 0
}

// AllBytesRead returns BytesRead of the topics that have a counter.
func (m *Metrics) AllBytesRead(yield func(topic string, bytes int64) bool) {
	for name, t := range *m.topics.Load() {
		if !yield(name, t.bytesOut.Load()) {
			return
		}
	}
}

// RequestTimes returns the times of the kinds of requests that were served.
func (m *Metrics) RequestTimes(now time.Time) (all []activity.RequestTimes) {
	for key := range m.keys {
		if s := m.keys[key].Load(); s != nil {
			var ms [4]float64
			s.total.quantiles(now, []float64{0.5, 0.99}, ms[:])
			s.local.quantiles(now, []float64{0.99}, ms[2:])
			s.remote.quantiles(now, []float64{0.99}, ms[3:])
			all = append(all, activity.RequestTimes{
				Name: s.name, Count: s.total.count.Load(), Median: ms[0], Total: ms[1], Local: ms[2], Waiting: ms[3],
			})
		}
	}
	return all
}

// FailedLogins returns how many logins fail a second.
func (m *Metrics) FailedLogins(now time.Time) (rate float64) {
	m.logins.mu.Lock()
	defer m.logins.mu.Unlock()
	for _, l := range m.logins.at {
		r := l.failed.read(now, l.failed.n)
		if l.failed.per == 0 { // r is of a shorter time, in which one failure would count as many
			r = float64(l.failed.n-l.failed.count) / rateSpan.Seconds()
		}
		rate += r
	}
	return rate
}

// Throttled names the clients that had to wait lately.
func (q Quotas) Throttled() (names []string) {
	for _, u := range slices.Concat(q.Produce, q.Fetch, q.Request, q.Mutations) {
		if u.Throttle > 0 {
			names = append(names, cmp.Or(u.User, u.ClientID))
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// OpenFiles returns the file descriptors of the process and their limit; zeros if they are not known.
func OpenFiles() (open, limit int64) {
	r := prometheus.NewRegistry()
	r.MustRegister(collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	families, _ := r.Gather() // what failed is missing
	for _, f := range families {
		switch value := int64(min(f.GetMetric()[0].GetGauge().GetValue(), math.MaxInt32)); f.GetName() {
		case "process_open_fds":
			open = value
		case "process_max_fds":
			limit = value
		}
	}
	return open, limit
}
