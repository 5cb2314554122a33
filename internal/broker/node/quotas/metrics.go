// SPDX-License-Identifier: Apache-2.0

package quotas

import (
	"sync"
	"time"

	"gregor/internal/broker/node/metrics"
	"gregor/internal/broker/quota"
)

// maxQuotaSeries bounds the clients of each kind of quota that have metrics, because clients invent
// their ids. They are those that used a quota last.
const maxQuotaSeries = 1024

// Metrics returns the usage of clients.
func (q *Set) Metrics() metrics.Quotas {
	now := q.now()
	usage := func(of *quota.Quota) []metrics.Usage {
		var out []metrics.Usage
		for _, u := range of.Usage(maxQuotaSeries, now) {
			out = append(out, metrics.Usage{User: u.User, ClientID: u.ID, Rate: u.Rate, Tokens: u.Tokens, Throttle: u.Throttle})
		}
		return out
	}
	return metrics.Quotas{
		Produce: usage(q.Clients.Produce), Fetch: usage(q.Clients.Fetch), Request: usage(q.Clients.Request), Mutations: usage(q.mutations),
		ExemptTime: q.exempt.Measure(now), RefusedAfter: q.refused.measure(now), AcceptedAfter: q.delayed.measure(now),
	}
}

// waits are average waits by listener.
type waits struct {
	mu sync.Mutex // guards of; held before the lock of an Average
	of map[string]*quota.Average
}

func (w *waits) record(listener string, wait time.Duration, now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	a := w.of[listener]
	if a == nil {
		if w.of == nil {
			w.of = map[string]*quota.Average{}
		}
		a = new(quota.Average)
		w.of[listener] = a
	}
	a.Record(wait, now)
}

// measure returns the averages in milliseconds; NaN: nobody waited lately.
func (w *waits) measure(now time.Time) map[string]float64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	out := map[string]float64{}
	for listener, a := range w.of {
		out[listener] = a.Measure(now)
	}
	return out
}
