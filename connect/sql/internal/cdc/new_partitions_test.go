// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"math"
	"testing"

	"github.com/jackc/pgx/v5/pgproto3"

	"gregor/connect/sql/internal/cdc/logtest"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
)

const partitionOID = 6

// commitToPartition sends a transaction with an insert, as a server does that publishes it through items.
func (r *running) commitToPartition(txID uint32, id string) {
	column := logtest.Column{Name: "id", Type: int4OID, IsIdentity: true}
	lsn := uint64(r.facts.LogEnd)
	for _, message := range [][]byte{
		logtest.Begin(txID, lsn+9), logtest.Relation(itemsOID, "items", column), logtest.Relation(partitionOID, "part", column),
		logtest.Change('I', itemsOID, logtest.Row('N', id)), logtest.Commit(lsn + 10),
	} {
		r.live = append(r.live, &pgproto3.CopyData{Data: logtest.Data(lsn, message)})
	}
	r.facts.LogEnd += 10
	r.view.LogEnd = r.facts.LogEnd
}

const surplusUnknown = "it is unknown whether the copy of public.items has surplus rows"

func (r *running) truncatePartition() {
	r.definitions[0].Files[partitionOID] = "9.1"
	r.pasts = []partitionPast{{OID: partitionOID, AlteredBy: 1001, HasNewFile: true}}
}

func TestAMissingRowOfANewPartitionStopsEveryRun(t *testing.T) {
	r := newExactCopy(t, 1)
	r.start("gregor.exact.copy=true").wantAndCommit("r1")
	r.change(func() {
		r.commitToPartition(1000, "7")
		r.missing = []map[string]int{{"place": 0}}
		r.view.Next = 1002
	})
	r.want("c7")
	r.wantFailure("has lost rows")
	r.task.Commit(r.unread...)

	r.start("gregor.exact.copy=true").wantFailure("has lost rows")
	r.start(recipe...).want("t", "r1")
}

func TestANewPartitionIsJudgedAfterARestart(t *testing.T) {
	for name, then := range map[string]func(*running){
		"dropped": func(r *running) { r.start(recipe...).want("t", "r1") },
		"truncated": func(r *running) {
			r.change(r.truncatePartition)
			r.start(recipe...).want("t", "r1")
		},
		"without refills": func(r *running) {
			r.change(r.truncatePartition)
			r.start("gregor.exact.copy=true").wantAndCommit("r1")
			r.wantStatus(surplusUnknown)
			r.start(recipe...).want("t", "r1")
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newExactCopy(t, 1)
			r.start(recipe...).wantAndCommit("r1")

			// Queries do not see the transaction yet, so no review misses the partition.
			r.change(func() { r.commitToPartition(1000, "7") })
			for len(r.unread) == 0 || r.unread[len(r.unread)-1].Receipt != r.view.LogEnd {
				assert.NoError(t, r.read()) // This server would not repeat the rest of the transaction.
			}
			r.wantAndCommit("c7")
			r.stop()
			await.True(t, "the end of the stream", func() (isOver bool) {
				r.change(func() { isOver = r.streams == 0 })
				return isOver
			})

			r.change(func() { r.view.Next = 1002 })
			then(r)
		})
	}
}

func TestAPartitionThatOnlyASnapshotHasSeenIsJudged(t *testing.T) {
	newCopy := func() *running {
		r := newExactCopy(t, 1)
		r.tables[0].Partitioned = true
		return r
	}
	attach := func(r *running) { r.leaves = []leaf{{OID: partitionOID, File: "8"}} }

	r := newCopy()
	attach(r)
	r.start("gregor.exact.copy=true").want("r1", "r1")
	r.wantStatus(surplusUnknown)

	r = newCopy()
	r.start("gregor.exact.copy=true").wantAndCommit("r1")
	r.change(func() {
		attach(r)
		r.definitions[0].Columns["more"] = columnDefinition{Version: "2"}
	})
	r.wantStatus(surplusUnknown)

	r = newCopy()
	attach(r)
	r.failures = map[string]string{"START_REPLICATION": "08006"}
	r.start(recipe...).want("r1")
	r.failure()
	r.task.Commit(r.unread...)
	r.change(func() { r.failures, r.definitions[0].Files[partitionOID] = nil, "9.1" })
	r.start(recipe...).want("t", "r1")
}

func TestTheVerdictOfANewPartitionWithoutAllItsKeys(t *testing.T) {
	const before, first, after uint32 = math.MaxUint32 - 1, math.MaxUint32, 3
	written := newPartition{TxID: first}
	truncated := partitionPast{CreatedBy: before, AlteredBy: after, HasNewFile: true}
	rewrittenEarlier := partitionPast{CreatedBy: before, AlteredBy: before, HasNewFile: true, IsAlteredAsPartition: true}

	for name, c := range map[string]struct {
		partition                     newPartition
		past                          partitionPast
		withFirstRow, withoutFirstRow verdict
	}{
		"never written":            {newPartition{}, truncated, noLoss, noLoss},
		"written after the review": {newPartition{TxID: after + 1}, truncated, noLoss, noLoss},
		"created earlier":          {written, partitionPast{CreatedBy: before}, noLoss, noLoss},
		"created by its writer":    {written, partitionPast{CreatedBy: first}, noLoss, lossUnknown},
		"with a new file":          {written, truncated, noLoss, lossUnknown},
		"by an older transaction":  {written, rewrittenEarlier, noLoss, lossUnknown},
		"rewritten long ago":       {newPartition{TxID: first, IsOfNewTable: true}, rewrittenEarlier, noLoss, noLoss},
		"gone":                     {written, partitionPast{isGone: true}, lossUnknown, lossUnknown},
		"attached":                 {written, partitionPast{CreatedBy: before, IsAttachedLater: true}, lossIfDetached, lossIfDetached},
	} {
		c.past.view.Next = after + 1
		verdictFor := func(found lookup) verdict {
			if !c.past.needsLookup(c.partition) {
				return noLoss
			}
			c.past.lookup = &found
			return c.past.verdictWithoutLoss(c.partition)
		}
		assert.Equal(t, name+", with all keys", verdictFor(lookup{isWhole: true}), noLoss)
		assert.Equal(t, name+", with the first row", verdictFor(lookup{hasFirstRow: map[uint32]bool{0: true}}), c.withFirstRow)
		assert.Equal(t, name+", without it", verdictFor(lookup{}), c.withoutFirstRow)
	}
}

func TestAnUnloggedPartitionKeepsACopyFromBeingComplete(t *testing.T) {
	r := newExactCopy(t, 1)
	r.definitions[0].Unlogged = []string{"public.part"}
	records := r.start(recipe...).want("r1")
	headers := records[len(records)-1].Headers
	assert.Equal(t, "the mark", headers[len(headers)-1].Data.Value, any("filling"))
	r.wantStatus("ALTER TABLE public.part SET LOGGED;")
}

func TestAStandbyIsNamedAsTheCauseWhenANewPartitionCannotBeChecked(t *testing.T) {
	r := newExactCopy(t, 1)
	r.facts.Standby = true
	r.failures = map[string]string{"SELECT to_jsonb(r) FROM (" + viewQuery: stateWrongState}
	r.start("gregor.exact.copy=true").wantAndCommit("r1")

	r.change(func() { r.definitions[0].Files[partitionOID] = "9.1" })
	r.wantFailure("new partition", "the server is a standby")
}
