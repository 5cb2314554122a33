// SPDX-License-Identifier: Apache-2.0

package partition

import "gregor/internal/base/invariant"

// Follower is one partition's state while another node leads it, for one
// leader epoch.
type Follower struct {
	durable bool
	end     int64
	flushed int64
	hw      int64
	leader  int64 // the leader's high watermark, as last heard
	agrees  bool
}

// Follow begins to follow with a log that ends at end, durable up to flushed.
func Follow(durable bool, end, flushed, hw int64) *Follower {
	return &Follower{durable: durable, end: end, flushed: min(flushed, end), hw: min(hw, end)}
}

// Agreed applies a fetch in which the leader found no divergence of the logs.
func (f *Follower) Agreed() { f.agrees = true }

// Agrees tells whether the log is known not to diverge from the leader's. Before that, damage must
// not be repaired: with the leader's last batches in it, the log would no longer seem to diverge.
func (f *Follower) Agrees() bool { return f.agrees }

// Wrote applies the offsets of the follower's own log.
func (f *Follower) Wrote(end, flushed int64) Effects {
	f.end = max(f.end, end)
	f.flushed = max(f.flushed, min(flushed, f.end))
	return f.advance()
}

// Heard applies the leader's high watermark. The follower's own is the same, but at
// most its own position.
func (f *Follower) Heard(leaderHW int64) Effects {
	f.leader = max(f.leader, leaderHW)
	return f.advance()
}

// Configure changes whether flushed or written offsets count.
func (f *Follower) Configure(durable bool) Effects {
	f.durable = durable
	return f.advance()
}

// Diverged returns the offset to truncate the log to, after the leader answered that
// epoch, the last that both logs may have, ends at leaderEnd there. ownEpoch and ownEnd
// are this log's answer for it, both negative if it knows no epoch that old. again is
// true if the follower does not know that epoch: it has to ask once more after the
// truncation.
func (f *Follower) Diverged(epoch int32, leaderEnd int64, ownEpoch int32, ownEnd int64) (cut int64, again bool) {
	if ownEpoch < 0 || ownEnd < 0 {
		return min(leaderEnd, f.end), true
	}
	if ownEpoch != epoch {
		return min(ownEnd, leaderEnd, f.end), true
	}
	return min(ownEnd, leaderEnd, f.end), false
}

// Truncated is called before the log is truncated to end at to. A high watermark above
// to means that the leader has lost committed records.
func (f *Follower) Truncated(to int64) Effects {
	invariant.Holds(to <= f.end, "truncated to %d past the log end %d", to, f.end)
	f.end = to
	f.flushed = min(f.flushed, to)
	f.hw = min(f.hw, to)
	return Effects{HW: f.hw}
}

// Restarted is called before the log is emptied to go on at start: the leader has
// nothing below that offset.
func (f *Follower) Restarted(start int64) Effects {
	f.end, f.flushed, f.hw = start, start, start
	return Effects{HW: f.hw}
}

// Started applies the leader's log start offset, which is at most this log's end.
// Everything below it was committed.
func (f *Follower) Started(start int64) Effects {
	start = min(start, f.end)
	if start <= f.hw {
		return Effects{HW: f.hw}
	}
	f.hw = start
	return Effects{HW: start, Wake: true}
}

// HW is the high watermark as far as it is known here.
func (f *Follower) HW() int64 { return f.hw }

// End is where the log ends.
func (f *Follower) End() int64 { return f.end }

// Lag is by how many records the log is behind the leader's high watermark.
func (f *Follower) Lag() int64 { return max(0, f.leader-f.end) }

// Flushed is the end of what has been on the disk since the last truncation.
func (f *Follower) Flushed() int64 { return f.flushed }

func (f *Follower) advance() Effects {
	to := min(f.leader, f.position())
	if to <= f.hw {
		return Effects{HW: f.hw}
	}
	f.hw = to
	return Effects{HW: to, Wake: true}
}

func (f *Follower) position() int64 {
	if f.durable {
		return f.flushed
	}
	return f.end
}
