// SPDX-License-Identifier: Apache-2.0

package diagnosis

import (
	"fmt"
	"slices"
	"time"
)

// Unknown is a duration, offset or lag that is not known.
const Unknown = -1

// Verdict says why a group lags in a partition.
type Verdict string

// The verdicts.
const (
	OK          Verdict = "ok"
	Unavailable Verdict = "unknown"     // the lag is not known
	Behind      Verdict = "behind"      // slow or stuck
	Unassigned  Verdict = "unassigned"  // no member consumes the partition
	Slow        Verdict = "slow"        // the group advances, and records wait too long
	Rebalancing Verdict = "rebalancing" // a rebalance has interrupted the work
	Transaction Verdict = "transaction" // an open transaction holds the group
	Stuck       Verdict = "stuck"       // a member has the partition, and does not advance
)

var bySeverity = []Verdict{OK, Unavailable, Behind, Unassigned, Slow, Rebalancing, Transaction, Stuck}

// WorseThan tells whether v, rather than w, is the verdict of a group that has both.
func (v Verdict) WorseThan(w Verdict) bool {
	return slices.Index(bySeverity, v) > slices.Index(bySeverity, w)
}

// Facts are what is known of a group in one partition. Numbers may be Unknown.
type Facts struct {
	Lag int64
	// Position is the offset from which the group continues. Next is that of the first record from
	// there on that is not a transaction marker; End if there is none.
	Position, Next int64
	// Stable is the last stable offset, End the high watermark.
	Stable, End int64

	Age  time.Duration // of the record at Next
	Idle time.Duration // since the group last advanced

	Assigned    bool
	Rebalancing bool
	Settled     time.Duration // since the last rebalance
}

// Judge returns the verdict, and a sentence that explains it unless it is OK. Records may wait for
// the tolerance, and a group may take as long between two commits.
func Judge(f Facts, tolerance time.Duration) (Verdict, string) {
	within := func(d time.Duration) bool { return d != Unknown && d < tolerance }
	switch {
	case f.Lag == Unknown:
		return Unavailable, "the offsets are not available"
	case f.Lag == 0, f.Next >= f.End:
		return OK, ""
	case f.Rebalancing && !f.Assigned:
		return Rebalancing, "the partition waits for its next owner"
	case within(f.Age):
		return OK, ""
	case !f.Assigned && !within(f.Idle): // clients that assign partitions themselves commit without being members
		return Unassigned, "no member consumes the partition"
	case f.Stable < f.End && f.Position <= f.Stable && f.Stable <= max(f.Next, f.Position):
		return Transaction, fmt.Sprintf("an open transaction holds read_committed consumers at offset %d", f.Stable)
	case f.Age == Unknown:
		return Behind, "the age of the waiting records is not known"
	case within(f.Idle):
		return Slow, fmt.Sprintf("the group advances, but the next record has waited for %s", f.Age.Round(time.Second))
	case f.Rebalancing:
		return Rebalancing, "the group does not advance during its rebalance"
	case f.Idle == Unknown:
		return Behind, fmt.Sprintf("the next record has waited for %s", f.Age.Round(time.Second))
	case within(f.Settled):
		return Rebalancing, fmt.Sprintf("the group has not advanced since its rebalance %s ago", f.Settled.Round(time.Second))
	}
	return Stuck, fmt.Sprintf("the group has not advanced from offset %d for %s", f.Position, f.Idle.Round(time.Second))
}

// Watched returns the idle time after the group was watched for a while, in which it advanced by so
// many offsets. A short time without progress proves nothing.
func Watched(idle, watched, tolerance time.Duration, advanced int64) time.Duration {
	switch {
	case idle != Unknown:
		return idle
	case advanced > 0:
		return 0
	case watched >= tolerance:
		return watched
	}
	return Unknown
}
