// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"gregor/connect"
	"gregor/connect/sql/internal/cdc/offset"
)

// This file follows the changes after which it is unknown which keys have gone: the TRUNCATE of a
// partition whose changes are published through its root, and a migration that rewrites the key.
//
// The log has no event for either change. So the task empties the whole copy with a TRUNCATE of its
// own, and reads the table again. A logged TRUNCATE of the root is not enough, because a partition
// may have been truncated again afterwards.
//
//  1. A review finds the change, and stores HasLostRows.
//  2. The job is queued once the stream has passed the end that the log had then. Otherwise, older inserts of the truncated rows could
//     follow the TRUNCATE. The job is stored in the stream's offset, so this also holds after a restart.
//  3. The TRUNCATE is sent with the job's first chunk, which sees all changes that were sent before.

// refill is a job that waits for step 2.
type refill struct {
	cause  string
	logEnd offset.LSN
}

func (i *incremental) isRefillDue(id string, d definition) (bool, error) {
	if i.states.of(id).refill.cause != d.cause() {
		v, err := i.readView("")
		if err != nil {
			return false, err
		}
		i.change(id, i.states.of(id).withRefill(refill{d.cause(), v.LogEnd}))
		i.task.Log().Warn("a partition was truncated or rewritten, the key was rewritten, or the table was given up, so the copy is emptied and its table is read again", "table", id)
	}

	at, _ := i.changes.Position()
	return at.Commit >= i.states.of(id).refill.logEnd, nil
}

// truncateBefore returns the record, if any, that precedes a chunk of the first job.
func (i *incremental) truncateBefore(c *chunk, lsn offset.LSN) []connect.Record {
	job := i.backlog.Jobs[0]
	if d := i.states.definition(job.Table); !d.HasLostRows || d.cause() != job.Cause || job.Key != nil {
		return nil
	}
	return []connect.Record{i.envelopes.Truncate(c.records, lsn)}
}
