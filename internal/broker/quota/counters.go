// SPDX-License-Identifier: Apache-2.0

package quota

import (
	"sync"
	"time"
)

// shard has a part of the counters, in a list by their last use.
type shard struct {
	mu            sync.Mutex // guards all fields and the counters; a leaf
	counters      map[Client]*counter
	newest, first *counter // first is the one that was not used for the longest time
}

// counter is the usage of one client, or of all that share its quota.
type counter struct {
	key          Client
	used         int64
	limit        float64 // at the last use
	newer, older *counter
	rate         Rate
	bucket       Bucket
	throttle     *average
}

// use returns the counter of key, and makes it the newest. It drops those that have expired, and the
// oldest if there are too many.
func (s *shard) use(key Client, now int64) *counter {
	c := s.counters[key]
	if c == nil {
		s.expire(now)
		if len(s.counters) >= maxCounters/shards {
			s.drop(s.first)
		}
		c = &counter{key: key}
		s.counters[key] = c
	} else if c != s.newest {
		s.unlink(c)
	}
	c.used = now
	if c != s.newest {
		c.older = s.newest
		if s.newest != nil {
			s.newest.newer = c
		} else {
			s.first = c
		}
		s.newest = c
	}
	return c
}

// expire drops the counters that were not used for counterLife.
func (s *shard) expire(now int64) {
	for s.first != nil && now-s.first.used > counterLife.Milliseconds() {
		s.drop(s.first)
	}
}

func (s *shard) drop(c *counter) {
	s.unlink(c)
	delete(s.counters, c.key)
}

func (s *shard) unlink(c *counter) {
	if c.newer != nil {
		c.newer.older = c.older
	} else {
		s.newest = c.older
	}
	if c.older != nil {
		c.older.newer = c.newer
	} else {
		s.first = c.newer
	}
	c.newer, c.older = nil, nil
}

func (s *shard) clear() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.counters, s.newest, s.first = map[Client]*counter{}, nil, nil
}

// Usage is the usage of a client, for metrics.
type Usage struct {
	Client
	Rate     float64 // per second
	Tokens   float64 // left in the bucket
	Throttle float64 // the average throttle time in milliseconds; NaN: it was not throttled
}

// Usage returns the usage of the clients that used a quota last, up to limit of them.
func (q *Quota) Usage(limit int, now time.Time) []Usage {
	if !q.Enabled() {
		return nil
	}
	var out []Usage
	at := q.millis(now)
	for i := range q.shards {
		s := &q.shards[i]
		s.mu.Lock()
		s.expire(at)
		n := 0
		for c := s.newest; c != nil && n < max(limit/shards, 1); c = c.older {
			u := Usage{Client: c.key, Throttle: c.throttle.measure(at)}
			if c.bucket.used {
				u.Rate, u.Tokens = c.rate.Measure(metricsWindow, at), c.bucket.Tokens(q.window, c.limit, at)
			} else {
				u.Rate = c.rate.Measure(q.window, at)
			}
			out = append(out, u)
			n++
		}
		s.mu.Unlock()
	}
	return out
}
