// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"regexp"
	"slices"
	"testing"

	"github.com/jackc/pgx/v5/pgproto3"

	"gregor/connect/sql/internal/cdc/logtest"
	"gregor/internal/service/connect/tablesink"
	"gregor/internal/testing/assert"
)

const secondOID = itemsOID + 100

// commitMessages adds a transaction in which the log calls the table with an OID by a name.
func (r *running) commitMessages(oid uint32, name string, changes ...[]byte) {
	r.commitAll(slices.Concat([][]byte{relationOf(oid, name)}, changes)...)
}

func relationOf(oid uint32, name string) []byte {
	return logtest.Relation(oid, name, logtest.Column{Name: "id", Type: int4OID, IsIdentity: true})
}

func (r *running) commitKeyless(oid uint32, name string) {
	r.commitAll(logtest.Relation(oid, name, logtest.Column{Name: "id", Type: int4OID}), insertOf(oid, "7"))
}

func (r *running) commitAll(messages ...[]byte) {
	r.change(func() {
		lsn := uint64(r.facts.LogEnd)
		for _, message := range slices.Concat([][]byte{logtest.Begin(7, lsn+9)}, messages, [][]byte{logtest.Commit(lsn + 10)}) {
			r.live = append(r.live, &pgproto3.CopyData{Data: logtest.Data(lsn, message)})
		}
		r.facts.LogEnd += 10
	})
}

func insertOf(oid uint32, id string) []byte { return logtest.Change('I', oid, logtest.Row('N', id)) }

func (r *running) stored(id string) definition {
	positions := assert.Must(r.task.Offsets(r.t.Context()))
	return assert.Must(optionsOf().newTableStates(positions, "")).definition(id)
}

func TestAChangeUnderAnotherNameOrOIDGivesUpItsTable(t *testing.T) {
	for name, c := range map[string]struct {
		oid    uint32
		logged string
		change []byte
		cause  string
	}{
		"an insert":     {itemsOID, "away", insertOf(itemsOID, "7"), "under the name public.away"},
		"a TRUNCATE":    {itemsOID, "away", logtest.Truncate(itemsOID), "under the name public.away"},
		"another table": {secondOID, "items", insertOf(secondOID, "7"), causeReplaced},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			copied := newTableCopy(t)
			listed := []string{stopTable, "table.include.list=public.items"}
			copied.startWith(listed...)
			copied.commitMessages(c.oid, c.logged, c.change)
			again := copied.advisedSetting()
			copied.wantStatus(c.cause)
			copied.startWith(append(listed, again)...)
			copied.wantRefill()
		})
	}
}

func TestANewTableMayHaveBeenFilledUnderAnotherName(t *testing.T) {
	t.Parallel()
	c := newCopyWithoutTables(t)
	c.change(func() { c.writers = []map[string]string{{"id": "1"}} })
	c.startWith(stopTable, "table.include.list=public.items")
	c.awaitVerdict(tablesink.CopyFilling)
	c.commitMessages(itemsOID, "staging", insertOf(itemsOID, "1"))
	c.awaitEndOfLog()

	c.change(func() { c.writers = nil })
	c.wantEvents("r complete:1")
}

func TestATableThatNoReviewHasSeenMayChangeItsName(t *testing.T) {
	as := func(oid uint32, name string) [][]byte { return [][]byte{relationOf(oid, name), insertOf(oid, "7")} }
	for name, c := range map[string]struct {
		log  [][]byte
		want string
	}{
		"renamed":          {slices.Concat(as(itemsOID, "work"), as(itemsOID, "items")), "ccr"},
		"renamed and back": {slices.Concat(as(itemsOID, "items"), as(itemsOID, "work"), as(itemsOID, "items")), "ccctr"},
		"replaced":         {slices.Concat(as(secondOID, "items"), as(itemsOID, "items")), "cctr"},
		"replaced unseen":  {as(secondOID, "items"), "ctr"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			copied := newCopyWithoutTables(t)
			copied.commitAll(c.log...)
			copied.change(func() { copied.log, copied.live = copied.live, nil }) // The transaction precedes the first review.
			copied.startWith(stopTask)
			copied.awaitVerdict(tablesink.CopyComplete)
			copied.runUntil("the events", func() bool { return len(copied.events) >= len(c.want) })

			operations := ""
			for _, event := range copied.events {
				operations += event[:1]
			}
			assert.Equal(t, "the operations", operations, c.want)
		})
	}
}

// newRoutedCopy has the tables items and items2, with one row each. The stand-in server can read only items again.
func newRoutedCopy(t *testing.T, route ...string) (c *tableCopy, settings []string) {
	c = &tableCopy{running: newExactCopy(t, 1)}
	second, d := c.tables[0], itemsDefinition()
	second.OID, second.Name, second.Streamed = secondOID, "items2", true
	d.OID, d.Files = secondOID, map[uint32]string{secondOID: "1"}
	c.tables, c.definitions = append(c.tables, second), append(c.definitions, d)

	settings = append(slices.Clip(route), stopTable)
	c.startWith(settings...)
	c.runUntil("the snapshot", func() bool { return len(c.events) == 2 })
	settings = append(settings, c.running.advisedSetting())
	c.startWith(settings...)
	c.runUntil("the row after the confirmation", func() bool { return len(c.events) == 3 })

	c.stop()
	c.change(func() { c.view.Table = secondOID })
	c.startWith(settings...)
	c.runUntil("the other row", func() bool { return len(c.events) == 4 })
	c.change(func() { c.view.Table = itemsOID })
	c.events = nil
	return c, settings
}

func TestATruncateHasOnlyTheOtherTablesOfItsTopicReadAgain(t *testing.T) {
	t.Run("merged", func(t *testing.T) {
		t.Parallel()
		c, _ := newRoutedCopy(t, routeTo(itemsTopic)...)
		c.commitMessages(secondOID, "items2", logtest.Truncate(secondOID))
		c.wantEvents("t filling", "r complete:1")
		c.awaitVerdict(tablesink.CopyComplete)
		assert.Equal(t, "the revision of the truncated table", c.stored("public.items2").Revision, 0)
	})
	t.Run("renamed", func(t *testing.T) {
		t.Parallel()
		c, _ := newRoutedCopy(t, routeTo("new.$0")...)
		c.commitMessages(secondOID, "items2", logtest.Truncate(secondOID))
		c.wantEvents("t complete:1")
		assert.Equal(t, "the revision of the other table", c.stored("public.items").Revision, 0)
	})
}

func TestATruncateWithUnknownRoutesReadsNothingUntilAPersonDecides(t *testing.T) {
	for property, isShared := range map[string]bool{confirmProperty: false, againProperty: true} {
		t.Run(property, func(t *testing.T) {
			t.Parallel()
			c, settings := newRoutedCopy(t, "transforms=t", "transforms.t.type=com.example.Mask")
			c.commitMessages(secondOID, "items2", logtest.Truncate(secondOID))
			c.runUntil("the TRUNCATE", func() bool { return len(c.events) > 0 })
			assert.Equal(t, "the revision of the other table", c.stored("public.items").Revision, 0)
			c.wantEvents("t complete:")
			c.awaitVerdict(tablesink.CopyUnknown)

			setting := regexp.MustCompile(property + `=\w+`).FindString(c.task.WaitingFor())
			c.startWith(append(settings, setting)...)
			c.wantEvents("r complete:")
			c.awaitVerdict(tablesink.CopyComplete)

			// The answer also holds for the next TRUNCATE.
			c.commitMessages(secondOID, "items2", logtest.Truncate(secondOID))
			c.runUntil("the second TRUNCATE", func() bool { return len(c.events) > 0 })
			c.awaitVerdict(tablesink.CopyComplete)
			assert.Equal(t, "whether the other table was read again", c.stored("public.items").Revision > 0, isShared)
		})
	}
}
