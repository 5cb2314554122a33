// SPDX-License-Identifier: Apache-2.0

package tier

import (
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/broker/meta"
)

// Counts are the requests to the store for one topic since the start.
type Counts struct {
	CopyRequests, CopyErrors, CopyBytes    atomic.Int64
	FetchRequests, FetchErrors, FetchBytes atomic.Int64
	DeleteRequests, DeleteErrors           atomic.Int64
}

type counts struct {
	mu       sync.Mutex // a leaf
	topics   map[string]*Counts
	waits    int64
	waitTime time.Duration
}

func (c *counts) of(topic string) *Counts {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.topics == nil {
		c.topics = map[string]*Counts{}
	}
	if c.topics[topic] == nil {
		c.topics[topic] = &Counts{}
	}
	return c.topics[topic]
}

func (c *counts) ofID(img *meta.Image, id meta.UUID) *Counts {
	if t := img.TopicByID(id); t != nil {
		return c.of(t.Name)
	}
	return &Counts{}
}

func (c *counts) waited(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.waits++
	c.waitTime += d
}

// forgetDeleted removes the counts of topics that are gone.
func (c *counts) forgetDeleted(img *meta.Image) {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.topics, func(name string, _ *Counts) bool { return img.Topic(name) == nil })
}

// Metrics are the figures of a Service.
type Metrics struct {
	Topics map[string]*TopicMetrics
	Usable bool
	// Unreadable counts, by topic, the partitions with an object that a working store does not return.
	Unreadable map[string]int
	// QueuedReads wait for their turn at the store. Waits are downloads that readers have waited for, and WaitTime their sum.
	QueuedReads int
	Waits       int64
	WaitTime    time.Duration
	CacheBytes  int64
	FullIn      map[string]time.Duration // of the log directories that are filling
}

// TopicMetrics has sums over the partitions of a topic that this broker leads.
type TopicMetrics struct {
	*Counts
	Bytes, Objects        int64
	LagBytes, LagSegments int64
	UndeletedObjects      int64
}

// Metrics returns the present figures.
func (s *Service) Metrics() Metrics {
	m := Metrics{
		Topics: map[string]*TopicMetrics{}, Usable: s.Usable(), QueuedReads: s.reads.queued(), CacheBytes: s.reader.cache.chunks.size(),
	}
	s.counts.mu.Lock()
	m.Waits, m.WaitTime = s.counts.waits, s.counts.waitTime
	for name, c := range s.counts.topics {
		m.Topics[name] = &TopicMetrics{Counts: c}
	}
	s.counts.mu.Unlock()
	img := s.cfg.Image()
	if m.Usable {
		m.Unreadable = map[string]int{}
		for _, p := range s.unreadable.problems(img) {
			m.Unreadable[p.Topic]++
		}
	}
	for _, l := range s.allLed() {
		p, _ := img.Pointer(l.id.Topic, l.id.Index)
		name, r := l.partition.Topic(), l.reported()
		if m.Topics[name] == nil {
			m.Topics[name] = &TopicMetrics{Counts: &Counts{}}
		}
		t := m.Topics[name]
		t.Bytes += p.Bytes
		t.Objects += p.Objects
		t.LagBytes += r.lagBytes
		t.LagSegments += int64(r.lagSegments)
		t.UndeletedObjects += int64(r.undeleted)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	m.FullIn = s.fullIn
	return m
}
