// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"slices"

	"gregor/internal/broker/meta"
	"gregor/internal/protocol/batch"
)

// keptEpochs is the number of the source's epochs that stay in the metadata before the one at the high watermark.
const keptEpochs = 8

// note adds to a step what the metadata must have before it is carried out, so that every later leader knows the
// source's epoch of its last record.
func (c *Cursor) note(own *Own, step Step) Step {
	state := own.Stored
	changed := c.leaderEpoch > state.SourceLeaderEpoch || state.CaughtUp == 0
	if step.SkipTo > 0 {
		if own.Copied || len(state.Epochs) > 0 || own.End > 0 {
			if state.MissedTo == 0 || own.End < state.MissedFrom {
				state.MissedFrom = own.End
			}
			state.MissedTo = step.SkipTo
		}
		state.Epochs, changed = nil, true
	}
	for _, v := range step.Batches {
		if own.ByName || v.LeaderEpoch() < 0 {
			// The source cannot be asked for the ends of its epochs. Kafka forgets them when it writes an old format.
			changed = changed || len(state.Epochs) > 0
			state.Epochs = nil
			continue
		}
		if contradicts(state.Epochs, v) {
			return stop("The source has a record of leader epoch %d at offset %d, where it had another epoch before.", v.LeaderEpoch(), v.BaseOffset())
		}
		if epochs := withEpoch(state.Epochs, v, own.LeaderEpoch); epochs != nil {
			state.Epochs, changed = epochs, true
		}
	}
	if !changed {
		return step
	}
	uncommitted := slices.IndexFunc(state.Epochs, func(e meta.SourceEpoch) bool { return e.First >= own.Committed })
	if uncommitted < 0 {
		uncommitted = len(state.Epochs)
	}
	state.Epochs = state.Epochs[max(uncommitted-1-keptEpochs, 0):]
	state.SourceLeaderEpoch, state.CaughtUp = c.leaderEpoch, c.CaughtUp(own)
	step.Note = &state
	return step
}

// contradicts tells whether a batch cannot be in the log from which the epochs were noted. Another replica may have
// copied that log, and be elected later.
func contradicts(epochs []meta.SourceEpoch, v batch.View) bool {
	epoch := v.LeaderEpoch()
	return slices.ContainsFunc(epochs, func(e meta.SourceEpoch) bool {
		return (epoch < e.Epoch && v.NextOffset() > e.First) || (epoch > e.Epoch && v.BaseOffset() <= e.First)
	})
}

// withEpoch returns a copy of epochs that covers the batch, or nil if they cover it already. The source's replicas
// compact differently, so a batch may come before those that another leader has seen.
func withEpoch(epochs []meta.SourceEpoch, v batch.View, leaderEpoch int32) []meta.SourceEpoch {
	i, found := slices.BinarySearchFunc(epochs, v.LeaderEpoch(), func(e meta.SourceEpoch, epoch int32) int { return int(e.Epoch - epoch) })
	if found && epochs[i].First <= v.BaseOffset() {
		return nil
	}
	epochs = slices.Clone(epochs)
	if found {
		epochs[i].First = v.BaseOffset()
		return epochs
	}
	return slices.Insert(epochs, i, meta.SourceEpoch{Epoch: v.LeaderEpoch(), First: v.BaseOffset(), NotedIn: leaderEpoch})
}
