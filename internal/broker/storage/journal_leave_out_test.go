// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"bytes"
	"slices"
	"testing"

	"gregor/internal/testing/assert"
)

func TestACommitDoesNotJournalWhatItSyncs(t *testing.T) {
	inTailed(t, func(t *testing.T, j *tailed) {
		other := j.openLog(1)
		j.produce(other, 2)
		add := func(l *Log) []byte {
			b := j.nextBatch()
			assert.Must(l.Append(b, Append{AwaitsCommit: true, CallerCommits: true}))
			return b
		}

		synced, small := add(j.l), add(other)
		commitDirectly(j.d, true)
		add(j.l)
		commitDirectly(j.d, false)
		jobs := []commitJob{commitJobOf(j.l), commitJobOf(other)}
		late := add(j.l)
		assert.NoError(t, j.d.committer.commit(jobs, j.d.journal.take()))
		assert.NoError(t, j.l.Flush())

		isJournalled := func(b []byte) bool {
			return slices.ContainsFunc(j.d.journal.paths(), func(path string) bool { return bytes.Contains(j.read(path), b) })
		}
		assert.Equal(t, "the journal has the batch that was synced", isJournalled(synced), false)
		assert.Equal(t, "the journal has the other log's batch", isJournalled(small), true)
		assert.Equal(t, "the journal has the batch that came after the job", isJournalled(late), true)

		j.cutPower()
		assert.NoError(t, j.open())
		j.want(15)
		assert.Equal(t, "the batches of the other log", len(assert.Must(readBatches(j.openLog(1)))), 3)
	})
}
