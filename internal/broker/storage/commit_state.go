// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"slices"
	"time"

	"gregor/internal/broker/storage/segment"
)

// commitState is what a log has changed since its last commit, and how the next commit may make that durable.
// Its methods are the events of the log. Log.mu guards it.
type commitState struct {
	// dirty has the segments that were written since the last commit. Each of them is acquired.
	dirty []*segment.Segment
	// bytes is how much was appended since the last commit.
	bytes int64
	// uncovered is set while some appended bytes have no entry in the journal.
	uncovered bool
	// newNames is set if files were created or removed since the last commit.
	newNames bool
	// syncingNames is set while the commit under way makes such names durable.
	syncingNames bool
	// truncating keeps the committer from the log, from the lowering of its durable point to the end of the truncation.
	truncating bool
	// removed is set once the log is deleted, or its move is cancelled. It has no durable point any more.
	removed bool

	// truncations counts the truncations. A commit or a seal that began before one says nothing about the log after it.
	truncations uint64
	// lowestTruncation is the lowest offset that the log was truncated to since it was opened.
	lowestTruncation int64

	// lastEntry is the ticket of the log's last entry in the journal.
	lastEntry ticket
	// lastEntryFile is the index of that entry's file among the entries of its ticket.
	lastEntryFile int
	// rolledEntry is the last ticket that may name another segment than the active one.
	rolledEntry ticket

	// unflushed counts the messages since the last commit of a log that is not durable, for flush.messages.
	unflushed int64
	// unflushedFrom is when the first of them was appended, for flush.ms.
	unflushedFrom time.Time
}

// A directReason says why the journal cannot make a log's next commit durable, so that its files must be synced.
type directReason int

const (
	journalSuffices directReason = iota
	bytesUncovered
	namesNotDurable
	logTruncating
	logRemoved
)

func (c *commitState) whyDirect() directReason {
	switch {
	case c.removed:
		return logRemoved
	case c.truncating:
		return logTruncating
	case c.newNames || c.syncingNames:
		return namesNotDurable
	case c.uncovered:
		return bytesUncovered
	}
	return journalSuffices
}

// due tells whether a commit has something to do, and may do it now.
func (c *commitState) due() bool { return !c.truncating && (len(c.dirty) > 0 || c.newNames) }

// written notes that a segment must be synced by the next direct commit.
func (c *commitState) written(s *segment.Segment) {
	if !slices.Contains(c.dirty, s) && s.Acquire() {
		c.dirty = append(c.dirty, s)
	}
}

func (c *commitState) appended(s *segment.Segment, bytes int64) {
	c.written(s)
	c.bytes += bytes
}

// countUnflushed adds messages to those that flush.messages and flush.ms apply to.
func (c *commitState) countUnflushed(messages int64) {
	if c.unflushed == 0 {
		c.unflushedFrom = time.Now()
	}
	c.unflushed += messages
}

// forget removes a segment that needs no commit any more. If it returns true, the caller must release the segment.
func (c *commitState) forget(s *segment.Segment) bool {
	i := slices.Index(c.dirty, s)
	if i >= 0 {
		c.dirty = slices.Delete(c.dirty, i, i+1)
	}
	return i >= 0
}

func (c *commitState) namesChanged() { c.newNames = true }

func (c *commitState) rolled() {
	c.newNames = true
	c.rolledEntry = c.lastEntry
}

// entriesDropped notes that the journal has not written the log's entries. Those of appends since the commit began were among them.
func (c *commitState) entriesDropped() { c.uncovered = c.uncovered || len(c.dirty) > 0 }

func (c *commitState) truncationBegins() {
	c.truncating = true
	c.uncovered = true
}

func (c *commitState) truncatesTo(offset int64) {
	if c.truncations == 0 || offset < c.lowestTruncation {
		c.lowestTruncation = offset
	}
	c.truncations++
}

// truncationEnded makes a commit due after a failure, which raises the flushed end again.
func (c *commitState) truncationEnded(err error) {
	c.truncating = false
	c.newNames = c.newNames || err != nil
}

// commitBegins follows the making of a job, which has taken over the dirty segments.
// A large commit is usually followed by another, whose first bytes need not be copied to the journal.
func (c *commitState) commitBegins(isLarge bool) {
	c.uncovered = isLarge
	c.syncingNames = c.newNames
	c.newNames = false
	c.dirty = nil
	c.bytes = 0
	c.unflushed = 0
}

func (c *commitState) commitEnded() { c.syncingNames = false }

// unchangedSince tells whether a commit or a seal, which began after so many truncations, may raise the flushed end.
func (c *commitState) unchangedSince(truncations uint64) bool {
	return !c.removed && c.truncations == truncations
}
