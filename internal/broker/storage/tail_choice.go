// SPDX-License-Identifier: Apache-2.0

package storage

import "time"

const (
	// tailPeriod is the time over which a log's rate is taken, and for which it stays without a tail after one has ended.
	tailPeriod = time.Second
	// busyPieces in a period begin a tail. Less than one piece ends it.
	busyPieces = 4
	// missWeight makes a tail end if readers lastingly miss more than half of its bytes.
	missWeight = 2
	// missedReaches is how many times its share of the pool they may miss at once, as a consumer does that has just joined.
	missedReaches = 8
)

// tailChoice decides whether a log should have a tail: it is busy, and its readers would find their records in memory.
// Those that lag behind are better served by the page cache.
type tailChoice struct {
	// began is the beginning of the period, bytes what the log has got since, and nodeBytes the node's count at that time.
	began            time.Time
	bytes, nodeBytes int64
	// interrupted is set by an append that cannot have a tail, and begins a pause with the next one that could.
	interrupted bool
	lastAppend  time.Time
	pausedUntil time.Time

	// reach estimates how many of the log's last bytes the pool can keep.
	reach int64
	// missed rises with reads beyond the reach, and falls with appends. readersLag is set from its limit until it is 0.
	missed     int64
	readersLag bool
}

// tailLoad is what tailChoice learns at an append, in bytes.
type tailLoad struct {
	appended int64
	// missed is what was read beyond the reach since the last append.
	missed int64
	// node counts the appends of all logs that could have a tail.
	node        int64
	pool, piece int64
}

// note takes an append into account, and tells whether a tail may begin.
func (c *tailChoice) note(now time.Time, load tailLoad) (begin bool) {
	if now.Sub(c.began) >= tailPeriod {
		c.beginPeriod(now, load)
	}
	c.bytes += load.appended
	c.lastAppend = now
	if c.interrupted {
		c.interrupted = false
		c.pausedUntil = now.Add(tailPeriod)
	}

	limit := missedReaches * c.reach
	c.missed = min(max(c.missed+missWeight*load.missed-load.appended, 0), limit)
	c.readersLag = c.missed == limit || (c.readersLag && c.missed > 0)
	return c.bytes >= busyPieces*load.piece && !c.readersLag && !now.Before(c.pausedUntil)
}

// noteEnded takes into account that the tail has ended since the last append. The pause counts from that append, so
// a log that was idle gets a tail for the whole of its next burst.
func (c *tailChoice) noteEnded() {
	c.pausedUntil = c.lastAppend.Add(tailPeriod)
}

func (c *tailChoice) beginPeriod(now time.Time, load tailLoad) {
	share := 1.0 / 8 // This is a guess for the first period.
	if c.bytes > 0 {
		share = float64(c.bytes) / float64(max(load.node-c.nodeBytes, c.bytes))
	}
	c.reach = max(int64(share*float64(load.pool)), busyPieces*load.piece)

	c.began = now
	c.bytes = 0
	c.nodeBytes = load.node
}
