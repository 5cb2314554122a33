// SPDX-License-Identifier: Apache-2.0

// Package diagnosis finds out why a group lags. The coordinator contributes the Activity of the
// group, the leaders of the partitions contribute offsets and timestamps, and Judge decides.
//
// The package is pure.
package diagnosis

import (
	"slices"
	"time"

	"gregor/internal/diagnose/rebalance"
)

// Activity is what a group did lately.
type Activity struct {
	Now        time.Time          `json:"now"` // by the clock of the coordinator, like the other times
	Rebalances []rebalance.Report `json:"rebalances"`
	// Advanced is when the committed offset of each partition last changed (ms), by topic. It may be
	// later than that for offsets that were loaded from a compacted log.
	Advanced map[string]map[int32]int64 `json:"advanced"`
	// Previous is when it changed before that, 0 if it has not.
	Previous map[string]map[int32]int64 `json:"previous,omitempty"`
}

// Restrict removes the names of the topics that are not visible.
func (a *Activity) Restrict(visible func(topic string) bool) {
	for topic := range a.Advanced {
		if !visible(topic) {
			delete(a.Advanced, topic)
			delete(a.Previous, topic)
		}
	}
	for i := range a.Rebalances {
		r := &a.Rebalances[i]
		r.Moves = slices.DeleteFunc(slices.Clone(r.Moves), func(m rebalance.Move) bool { return !visible(m.Topic) })
	}
}

// Idle returns for how long the committed offset of a partition has not changed, or Unknown. Without
// a commit it counts from the first rebalance that is known.
func (a *Activity) Idle(topic string, partition int32) time.Duration {
	if at, ok := a.Advanced[topic][partition]; ok {
		return max(a.Now.Sub(time.UnixMilli(at)), 0)
	}
	if len(a.Rebalances) > 0 {
		return max(a.Now.Sub(a.Rebalances[0].Began), 0)
	}
	return Unknown
}

// Pace returns how long the group took for its last advance in a partition, from the advance or the rebalance before
// it. It is 0 if that is not known.
func (a *Activity) Pace(topic string, partition int32) time.Duration {
	began, known := a.Previous[topic][partition]
	if n := len(a.Rebalances); n > 0 && !a.Rebalances[n-1].Ended.IsZero() {
		began = max(began, a.Rebalances[n-1].Ended.UnixMilli())
	}
	if !known || began == 0 {
		return 0
	}
	return time.Duration(max(a.Advanced[topic][partition]-began, 0)) * time.Millisecond
}

// Settled returns the time since the last rebalance ended, or Unknown.
func (a *Activity) Settled() time.Duration {
	if n := len(a.Rebalances); n > 0 && !a.Rebalances[n-1].Ended.IsZero() {
		return max(a.Now.Sub(a.Rebalances[n-1].Ended), 0)
	}
	return Unknown
}
