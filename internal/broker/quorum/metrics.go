// SPDX-License-Identifier: Apache-2.0

package quorum

import (
	"math"
	"sync"
	"time"

	"gregor/internal/broker/meta"
)

// RaftMetrics are Kafka's raft-metrics, over the last 30 to 60 seconds. An average or maximum
// without values is NaN, as in Kafka.
type RaftMetrics struct {
	// Commit is the time from a proposal to its commit. Election is the time during which no
	// leader is known.
	CommitAvg, CommitMax, ElectionAvg, ElectionMax float64 // ms
	// Records a second that this node appended as the leader, and fetched as a follower.
	Appended, Fetched float64
	// Idle is the share of time during which the loop was idle.
	Idle float64
}

// metricWindows are the measurements for RaftMetrics.
type metricWindows struct {
	mu                                      sync.Mutex // leaf: guards what follows
	commit, election, appended, taken, idle window
}

func (m *metricWindows) add(w *window, v float64) {
	m.mu.Lock()
	w.add(v, time.Now())
	m.mu.Unlock()
}

// RaftMetrics returns the current metrics.
func (n *Node) RaftMetrics() RaftMetrics {
	m, now := &n.metrics, time.Now()
	m.mu.Lock()
	defer m.mu.Unlock()
	var out RaftMetrics
	out.CommitAvg, out.CommitMax = m.commit.average(now)
	out.ElectionAvg, out.ElectionMax = m.election.average(now)
	out.Appended, out.Fetched = m.appended.rate(now), m.taken.rate(now)
	out.Idle = min(m.idle.rate(now), 1)
	return out
}

// measureCommits measures the time until each proposal is committed. Kafka measures that of
// each batch.
func (n *Node) measureCommits(group []*meta.Proposal) {
	began := time.Now()
	for _, p := range group {
		done := p.Done
		p.Done = func(err error) {
			if err == nil {
				n.metrics.add(&n.metrics.commit, ms(time.Since(began)))
			}
			done(err)
		}
	}
}

// countNewRecords counts the records appended to the log since the last call. On the loop.
func (n *Node) countNewRecords() {
	st := n.core.st
	last := st.lastIndex()
	if last == n.countedIndex {
		return
	}
	end := st.next(last)
	if end > n.countedEnd && n.countedIndex > 0 {
		w := &n.metrics.taken
		if n.core.leading {
			w = &n.metrics.appended
		}
		n.metrics.add(w, float64(end-n.countedEnd))
	}
	n.countedIndex, n.countedEnd = last, end
}

func ms(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

// windowLength is the length of a windowHalf.
const windowLength = 30 * time.Second

// window aggregates the values of the last one to two windowLengths: the older half is
// dropped when the newer is full. Pure.
type window struct {
	now, old windowHalf
	began    time.Time // start of now; zero: no value was added yet
	first    time.Time // when the first value was added
}

type windowHalf struct {
	n        int64
	sum, max float64
}

func (w *window) turn(now time.Time) {
	switch gone := now.Sub(w.began); {
	case w.began.IsZero() || gone < windowLength:
	case gone < 2*windowLength:
		w.old = w.now
		w.now = windowHalf{}
		w.began = w.began.Add(windowLength)
	default:
		w.old, w.now, w.began = windowHalf{}, windowHalf{}, now
	}
}

func (w *window) add(v float64, now time.Time) {
	if w.began.IsZero() {
		w.began, w.first = now, now
	}
	w.turn(now)
	w.now.n++
	w.now.sum += v
	w.now.max = max(w.now.max, v)
}

func (w *window) average(now time.Time) (avg, most float64) {
	w.turn(now)
	n := w.now.n + w.old.n
	if n == 0 {
		return math.NaN(), math.NaN()
	}
	return (w.now.sum + w.old.sum) / float64(n), max(w.now.max, w.old.max)
}

// rate is the sum per second.
func (w *window) rate(now time.Time) float64 {
	w.turn(now)
	if w.began.IsZero() {
		return 0
	}
	span := now.Sub(w.began)
	if w.began.After(w.first) { // the older half is full
		span += windowLength
	}
	if span < time.Second {
		span = time.Second
	}
	return (w.now.sum + w.old.sum) / span.Seconds()
}
