// SPDX-License-Identifier: Apache-2.0

package metrics

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/diagnose/activity"
)

// maxHistories bounds the topics that have a history. They are the busiest ones.
const maxHistories = 200

// history is the traffic of the last hour, for the console.
type history struct {
	mu      sync.Mutex // guards the other fields, and topicStats.sampled
	at      time.Time  // of the last sample
	all     activity.History
	topics  map[string]*topicHistory
	latency *buckets // the generation that seen belongs to
	seen    [nBuckets]uint32
}

type topicHistory struct {
	samples activity.History
	weight  float32 // bytes a second, decaying
}

// traffic is the counters of a topic at one time.
type traffic struct{ in, out, refused int64 }

func (t *topicStats) sample(slot int64, seconds float32) activity.Sample {
	was := t.sampled
	t.sampled = traffic{t.bytesIn.Load(), t.bytesOut.Load(), t.badProduce.Load()}
	return activity.Sample{
		Slot: slot, Written: float32(t.sampled.in-was.in) / seconds, Read: float32(t.sampled.out-was.out) / seconds,
		Refused: float32(t.sampled.refused-was.refused) / seconds,
	}
}

// Sample extends the history if a new step has begun. It is to be called every second.
func (m *Metrics) Sample(now time.Time) {
	h, slot := &m.history, activity.SlotOf(now)
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.at.IsZero() {
		h.at, h.topics = now.Add(-time.Second), map[string]*topicHistory{}
	}
	if slot == activity.SlotOf(h.at) {
		return
	}
	seconds := max(float32(now.Sub(h.at).Seconds()), 1)
	s := m.all.sample(slot, seconds)
	if produce := m.keys[kmsg.Produce].Load(); produce != nil {
		s.Latency = h.latencySince(produce.total.now.Load())
	}
	h.at, h.all = now, h.all.With(s)
	if s.Written+s.Read+s.Refused > 0 {
		h.sampleTopics(*m.topics.Load(), slot, seconds)
	}
}

// latencySince returns the 99th percentile of what was counted since the last call.
func (h *history) latencySince(current *buckets) float32 {
	if current != h.latency {
		h.latency, h.seen = current, [nBuckets]uint32{}
	}
	recent := newTimings()
	for i := range current {
		n := current[i].Load()
		recent.now.Load()[i].Store(n - h.seen[i])
		h.seen[i] = n
	}
	var p99 [1]float64
	recent.quantiles(h.at, []float64{0.99}, p99[:])
	return float32(p99[0])
}

func (h *history) sampleTopics(counters map[string]*topicStats, slot int64, seconds float32) {
	for name, t := range h.topics {
		t.weight *= 0.98
		if counters[name] == nil {
			delete(h.topics, name)
		}
	}
	for name, c := range counters {
		if s := c.sample(slot, seconds); s.Written+s.Read+s.Refused > 0 {
			if h.topics[name] == nil {
				h.topics[name] = &topicHistory{}
			}
			t := h.topics[name]
			t.samples, t.weight = t.samples.With(s), max(t.weight, s.Written+s.Read)
		}
	}
	if len(h.topics) > maxHistories {
		busiest := slices.SortedFunc(maps.Keys(h.topics), func(a, b string) int {
			return cmp.Compare(h.topics[b].weight, h.topics[a].weight)
		})
		for _, name := range busiest[maxHistories:] {
			delete(h.topics, name)
		}
	}
}

// History returns that of a topic, or for "" that of the node.
func (m *Metrics) History(topic string) activity.History {
	m.history.mu.Lock()
	defer m.history.mu.Unlock()
	if t := m.history.topics[topic]; t != nil {
		return t.samples
	} else if topic != "" {
		return nil
	}
	return m.history.all
}
