// SPDX-License-Identifier: Apache-2.0

package cache

// expiry is the progress of deleting old entries from a key-value store.
type expiry struct {
	horizon func() int64
	swept   int64 // the horizon of the last sweep
	cursor  []byte
	credit  int // updates since the last sweep
}

func (x *expiry) covers(at int64) bool { return x.horizon != nil && at < x.horizon() }

// ExpireBefore hides from Get the entries older than horizon(), and deletes them gradually.
func (c *Cache) ExpireBefore(horizon func() int64) { c.expiry.horizon = horizon }

// sweep examines twice as many entries as were updated, so that it keeps up with any rate of new keys.
func (c *Cache) sweep() {
	const least = 16
	x := &c.expiry
	if x.horizon == nil || x.horizon() <= x.swept {
		return
	}
	from, budget := x.cursor, least+2*x.credit
	x.swept = x.horizon()
	x.cursor = nil
	x.credit = 0
	for stored := range c.State.Range(from, nil) {
		budget--
		if budget < 0 {
			x.cursor = stored.Key
			return
		}
		if !x.covers(stored.Time) {
			continue
		}
		c.State.Put(stored.Key, nil, c.task.StreamTime())
		if e := c.entries.get(stored.Key); e != nil {
			c.evict(e)
		}
	}
}
