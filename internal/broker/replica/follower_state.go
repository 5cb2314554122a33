// SPDX-License-Identifier: Apache-2.0

package replica

import "gregor/internal/broker/meta"

// followerState is what a partition needs to fetch from a leader, and to tell it what is flushed. Partition.mu guards it.
type followerState struct {
	// fetcher is nil while the partition does not follow.
	fetcher *fetcher
	// committedEnd is described at continueAtCommitted.
	committedEnd *EpochEnd

	// lastTruncation is the number of the log's last truncation. A flushed end counts only together with it.
	lastTruncation int64
	// toldFlushed is the flushed end that the leader was last told, or -1.
	toldFlushed int64
	// noticeQueued is set while a newer flushed end waits to be sent.
	noticeQueued bool

	// truncating exists during a truncation, and is closed at its end. It is made with roleMu read-held, and closed with it write-held.
	truncating chan struct{}
	// nextState is the newest committed state that came during the truncation.
	nextState *meta.Partition
}

// countFrom makes the flushed ends that the leader was told before a truncation, or under another role, count no more.
func (f *followerState) countFrom(truncation int64) {
	f.lastTruncation = truncation
	f.toldFlushed = -1
}

// endTruncation returns the state that is to be applied now, if one came meanwhile.
func (f *followerState) endTruncation() *meta.Partition {
	close(f.truncating)
	next := f.nextState
	f.truncating = nil
	f.nextState = nil
	return next
}
