// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"fmt"
	"math"
	"strings"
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

func TestANewPartitionIsJudgedAfterARestart(t *testing.T) {
	for name, then := range map[string]func(*running){
		"dropped": func(r *running) { r.start(recipe...).wantFailure("a partition has been dropped or detached") },
		"truncated": func(r *running) {
			r.change(func() {
				r.definitions[0].Files[partitionOID] = "9.1"
				r.pasts = []partitionPast{{OID: partitionOID, AlteredBy: 1001, HasNewFile: true}}
			})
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
			r.task.Stop()
			await.True(t, "the end of the stream", func() (isOver bool) {
				r.change(func() { isOver = r.streams == 0 })
				return isOver
			})

			r.change(func() { r.view.Next = 1002 })
			then(r)
		})
	}
}

func TestAPartitionThatOnlyASnapshotHasSeenMustStay(t *testing.T) {
	newCopy := func() *running {
		r := newExactCopy(t, 1)
		r.tables[0].Partitioned = true
		return r
	}
	attach := func(r *running) { r.leaves = []leaf{{OID: partitionOID, File: "8"}} }

	r := newCopy()
	attach(r)
	r.start(recipe...).want("r1")
	assert.Equal(t, "after the first snapshot", strings.Contains(r.failure().Error(), "dropped or detached"), true)

	r = newCopy()
	r.start(recipe...).wantAndCommit("r1")
	r.change(func() {
		attach(r)
		r.definitions[0].Columns["more"] = columnDefinition{Version: "2"}
	})
	assert.Equal(t, "after a later one", strings.Contains(r.failure().Error(), "dropped or detached"), true)

	r = newCopy()
	attach(r)
	r.failures = map[string]string{"START_REPLICATION": "08006"}
	r.start(recipe...).want("r1")
	r.failure()
	r.task.Commit(r.unread...)
	r.change(func() { r.failures, r.definitions[0].Files[partitionOID] = nil, "9.1" })
	r.start(recipe...).want("t", "r1")
}

func TestWhenANewPartitionHasLostRows(t *testing.T) {
	const before, first, after uint32 = math.MaxUint32 - 1, math.MaxUint32, 3
	const never, onlyIfFollowed, always = "[false false]", "[false true]", "[true true]"
	kept, deleted := newPartition{TxID: first, Key: map[string]string{"id": "1"}}, newPartition{TxID: first, HasOutlivedTx: true}
	rewrittenEarlier := partitionPast{CreatedBy: before, AlteredBy: before, HasNewFile: true, IsAlteredAsPartition: true}

	for name, c := range map[string]struct {
		partition newPartition
		past      partitionPast
		want      string
	}{
		"never written":              {newPartition{}, partitionPast{CreatedBy: before, AlteredBy: after, HasNewFile: true}, never},
		"truncated":                  {kept, partitionPast{CreatedBy: before, AlteredBy: after, HasNewFile: true}, always},
		"rewritten with its rows":    {kept, partitionPast{CreatedBy: before, AlteredBy: after, HasNewFile: true, hasFirstRow: true}, never},
		"truncated in place":         {kept, partitionPast{CreatedBy: first}, always},
		"changed after its creation": {deleted, partitionPast{CreatedBy: first}, never},
		"by an older transaction":    {deleted, rewrittenEarlier, always},
		"rewritten long ago":         {newPartition{TxID: first, IsOfNewTable: true}, rewrittenEarlier, never},
		"attached":                   {deleted, partitionPast{CreatedBy: before, AttachedBy: []uint32{before}}, onlyIfFollowed},
		"attached an epoch ago":      {deleted, partitionPast{CreatedBy: 1000, AttachedBy: []uint32{1001}}, onlyIfFollowed},
		"attached by its writer":     {deleted, partitionPast{CreatedBy: before, AttachedBy: []uint32{first}}, onlyIfFollowed},
		"attached again":             {kept, partitionPast{CreatedBy: before, AttachedBy: []uint32{after}, hasFirstRow: true}, always},
	} {
		c.past.view.Next = after + 1
		got := []bool{c.partition.hasLostRows(c.past, false), c.partition.hasLostRows(c.past, true)}
		assert.Equal(t, name, fmt.Sprint(got), c.want)
	}
}
