// SPDX-License-Identifier: Apache-2.0

package storage

import "time"

const (
	// tailPeriod is the time over which a log's rate is taken, and for which it stays without a tail after one has ended.
	tailPeriod = time.Second
	// busyPieces in a period begin a tail. Less than one piece ends it.
	busyPieces = 4
)

// tailChoice decides whether a log is busy enough for a tail.
type tailChoice struct {
	// began is the beginning of the period, and bytes what the log has got since.
	began time.Time
	bytes int64
	// interrupted is set by an append that cannot have a tail, and begins a pause with the next one that could.
	interrupted bool
	lastAppend  time.Time
	pausedUntil time.Time
}

// note takes an append into account, and tells whether a tail may begin.
func (c *tailChoice) note(now time.Time, appended, pieceBytes int64) (begin bool) {
	if now.Sub(c.began) >= tailPeriod {
		c.began, c.bytes = now, 0
	}
	c.bytes += appended
	c.lastAppend = now
	if c.interrupted {
		c.interrupted = false
		c.pausedUntil = now.Add(tailPeriod)
	}
	return c.bytes >= busyPieces*pieceBytes && !now.Before(c.pausedUntil)
}

// noteEnded takes into account that the tail has ended since the last append. The pause counts from that append, so
// a log that was idle gets a tail for the whole of its next burst.
func (c *tailChoice) noteEnded() {
	c.pausedUntil = c.lastAppend.Add(tailPeriod)
}
