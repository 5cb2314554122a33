// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"fmt"
	"strings"
	"testing"

	"gregor/internal/service/connect/tablesink"
	"gregor/internal/testing/assert"
)

const stopTask = "gregor.exact.copy.on.failure=stop_task"

// newCopyWithoutTables has begun and is stopped. The table items is new to it.
func newCopyWithoutTables(t *testing.T) *tableCopy {
	c := &tableCopy{running: newExactCopy(t, 1)}
	c.definitions = nil
	c.startWith("table.include.list=public.none", "publication.autocreate.mode=filtered")
	c.runUntil("an offset", func() bool { return len(assert.Must(c.task.Offsets(t.Context()))) > 1 })
	c.stop()
	c.change(func() { c.definitions = []definition{itemsDefinition()} })
	return c
}

func (c *tableCopy) awaitUncopied(texts ...string) {
	c.t.Helper()
	c.runUntil(fmt.Sprint("a report with ", texts), func() bool {
		tables, count := c.report().GivenUp()
		return count == len(texts) && (count == 0 || strings.Contains(fmt.Sprint(tables), texts[0]))
	})
}

func (c *tableCopy) awaitEndOfLog() {
	c.t.Helper()
	c.runUntil("the end of the log", func() (isThere bool) {
		c.change(func() { isThere = c.slot.Confirmed == c.facts.LogEnd })
		return isThere
	})
}

func TestANewTableIsNamedUntilItCanBeCopied(t *testing.T) {
	refuse := func(prefix string) map[string]string { return map[string]string{prefix: stateNoPrivilege} }
	for advice, migrate := range map[string]func(*server){
		"needs a primary key":   func(s *server) { s.definitions[0].Key = nil },
		"generated column":      func(s *server) { s.definitions[0].Columns["twice"] = columnDefinition{Generated: "s"} },
		"REPLICA IDENTITY FULL": func(s *server) { s.tables[0].Identity = "d" },
		"GRANT SELECT":          func(s *server) { s.failures = refuse("SELECT FROM") },
		"BYPASSRLS":             func(s *server) { s.failures, s.tables[0].RowSecurity = refuse(`SELECT "id"`), true },
		"SET LOGGED": func(s *server) {
			s.tables, s.unlogged, s.definitions = nil, []table{{OID: 1, Schema: "public", Name: "items"}}, nil
		},
		`FULL; ALTER PUBLICATION "dbz_publication" ADD TABLE ONLY "public"."items";`: func(s *server) {
			s.failures, s.definitions = refuse("ALTER PUBLICATION"), nil
			s.tables[0].Streamed, s.tables[0].Listed, s.tables[0].Identity = false, false, "d"
		},
	} {
		for _, onFailure := range []string{stopTable, stopTask} {
			t.Run(advice, func(t *testing.T) {
				t.Parallel()
				c := newCopyWithoutTables(t)
				var items table
				c.change(func() {
					items = c.tables[0]
					migrate(c.server)
				})
				c.startWith(onFailure, "table.include.list=public.items", "publication.autocreate.mode=filtered")
				c.awaitUncopied(advice)
				c.wantStatus(advice)

				c.change(func() {
					c.tables, c.definitions, c.unlogged, c.failures = []table{items}, []definition{itemsDefinition()}, nil, nil
				})
				c.wantEvents("r complete:1")
				c.awaitUncopied()
			})
		}
	}
}

func TestATableThatHasLeftThePublicationIsNamedAfterItsToken(t *testing.T) {
	t.Parallel()
	c := newTableCopy(t)
	c.change(func() { c.tables[0].Streamed = false })
	c.startWith(stopTable, "table.include.list=public.items", c.advisedSetting())
	c.awaitUncopied("ADD TABLE")
	c.change(func() { c.tables[0].Streamed = true })
	c.wantRefill()
}

func TestChangesWithoutAKeyWaitForTheFirstSnapshot(t *testing.T) {
	for hasRecords, want := range map[bool][]string{false: {"r complete:1"}, true: {"t filling", "r complete:1"}} {
		t.Run(fmt.Sprint("the topic has records: ", hasRecords), func(t *testing.T) {
			t.Parallel()
			c := newCopyWithoutTables(t)
			c.mode.topic.id.Store(1)
			c.mode.topic.isUsed.Store(hasRecords)
			c.change(func() { c.keyless, c.definitions[0].Key = true, nil })
			c.startWith(stopTask)
			c.commitKeyless(itemsOID, "items")
			c.commitKeyless(secondOID, "staging")
			c.awaitEndOfLog()
			c.awaitUncopied("public.items")
			c.wantEvents()

			c.change(func() { c.keyless, c.definitions = false, []definition{itemsDefinition()} })
			c.wantEvents(want...)
			c.awaitUncopied()
		})
	}
}

func TestATableThatCannotBeReadHoldsUpNoOther(t *testing.T) {
	t.Parallel()
	c, settings := newRoutedCopy(t, routeTo("new.$0")...)
	c.stop()
	c.mode.topic.id.Store(2)
	c.change(func() { c.view.Table = secondOID }) // The job of items, which comes first, begins again and again.
	c.startWith(settings...)
	c.wantEvents("r complete:2")
	assert.Equal(t, "the verdict", c.report().About("new."+itemsTopic).State, tablesink.CopyFilling)
}

func TestTheFirstSnapshotLeavesATableWithRowSecurityForLater(t *testing.T) {
	t.Parallel()
	c := &tableCopy{running: newExactCopy(t, 1)}
	c.tables[0].RowSecurity, c.failures = true, map[string]string{`SELECT "id"`: stateNoPrivilege}
	c.startWith(stopTable)
	c.awaitUncopied("BYPASSRLS")
	c.change(func() { c.failures = nil })
	c.wantEvents("r complete:1")
}

func TestALaterSnapshotLeavesATableWithoutAGrantForLater(t *testing.T) {
	t.Parallel()
	c := newTableCopy(t)
	c.stop()
	c.change(func() { c.tables[0].Readable, c.failures = false, map[string]string{"SELECT FROM": stateNoPrivilege} })
	c.startWith(stopTable, "snapshot.mode=always")
	c.awaitUncopied("GRANT SELECT")
	c.change(func() { c.failures = nil })
	c.wantEvents("r complete:1")
}

func TestANewTableWithTheTopicOfAnotherHoldsUpNoOther(t *testing.T) {
	for _, mode := range []string{"snapshot.mode=initial", "snapshot.mode=always"} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			c := &tableCopy{running: newExactCopy(t, 1)}
			c.tables[0].Name = "a_u0020b"
			c.startWith(stopTable, "gregor.topic.escape=true")
			c.runUntil("the snapshot", func() bool { return len(c.events) == 1 })
			c.change(func() {
				rival, d := c.tables[0], itemsDefinition()
				rival.OID, rival.Name = secondOID, "a b"
				d.OID, d.Files = secondOID, map[uint32]string{secondOID: "1"}
				c.tables, c.definitions = []table{rival, c.tables[0]}, append(c.definitions, d)
			})
			c.commitMessages(secondOID, "a b", insertOf(secondOID, "7"))
			c.awaitEndOfLog()
			c.awaitUncopied("does not copy public.a b")
			assert.Equal(t, "the number of events", len(c.events), 1)

			c.events = nil
			c.startWith(stopTable, "gregor.topic.escape=true", mode)
			if mode == "snapshot.mode=always" {
				c.runUntil("the snapshot", func() bool { return len(c.events) > 0 })
			}
			c.commitMessages(itemsOID, "a_u0020b", insertOf(itemsOID, "8"))
			c.runUntil("the insert", func() bool { return len(c.events) > 0 && c.events[len(c.events)-1][0] == 'c' })
			c.awaitUncopied("share the topic")
			c.runUntil("a complete copy", func() bool { return c.report().About("shop.public.a_u0020b").State == tablesink.CopyComplete })
			assert.Equal(t, "the query of the new table", c.ran(`"id" FROM ONLY "public"."a b"`), -1)
		})
	}
}

func TestTheOlderOfTwoNewTablesGetsTheirTopic(t *testing.T) {
	for name, test := range map[string]struct {
		isFirstStart, hasRecords bool
		want                     []string
	}{
		"a first start":            {isFirstStart: true, want: []string{"r complete:1"}},
		"a restart":                {want: []string{"r complete:1"}},
		"a restart after a record": {hasRecords: true, want: []string{"t filling", "r complete:1"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := &tableCopy{running: newExactCopy(t, 1)}
			if !test.isFirstStart {
				c = newCopyWithoutTables(t)
			}
			c.mode.topic.id.Store(1)
			c.mode.topic.isUsed.Store(test.hasRecords)
			c.change(func() {
				c.publication = &publicationState{C: true, U: true, D: true, T: true}
				c.tables[0].Name, c.tables[0].Streamed = "a_u0020b", true
				rival, d := c.tables[0], itemsDefinition()
				rival.OID, rival.Name = secondOID, "a b"
				d.OID, d.Files = secondOID, map[uint32]string{secondOID: "1"}
				c.tables, c.definitions = []table{rival, c.tables[0]}, append(c.definitions, d)
			})

			c.startWith(stopTable, "gregor.topic.escape=true")
			c.wantEvents(test.want...)
			c.awaitUncopied("does not copy public.a b")
			c.runUntil("a complete copy", func() bool { return c.report().About("shop.public.a_u0020b").State == tablesink.CopyComplete })
			assert.Equal(t, "the query of the younger table", c.ran(`"id" FROM ONLY "public"."a b"`), -1)
		})
	}
}

func TestALockMakesOnlyTheCopyOfItsTableUnknown(t *testing.T) {
	t.Parallel()
	c, _ := newRoutedCopy(t, routeTo("new.$0")...)
	state := func(topic string) tablesink.Completeness { return c.report().About("new." + topic).State }
	c.change(func() {
		c.failures = map[string]string{"SELECT to_jsonb(r) FROM (" + partitionsQuery: stateLocked}
		c.definitions[0].Files[77] = "77.1"
	})
	c.runUntil("a doubt", func() bool { return state(itemsTopic) == tablesink.CopyUnknown })
	c.wantStatus("a lock, which keeps the source from checking public.items")
	c.runUntil("the other copy", func() bool { return state(itemsTopic+"2") == tablesink.CopyComplete })

	c.change(func() { c.failures = nil })
	c.runUntil("the end of the doubt", func() bool { return state(itemsTopic) == tablesink.CopyComplete })
}

func TestTheFirstSnapshotLeavesATableForLaterAfterAnError(t *testing.T) {
	for _, test := range []struct{ statement, state, status string }{
		{"SELECT FROM", stateLocked, "held up"}, {`SELECT "id"`, stateNoPrivilege, "GRANT SELECT"},
	} {
		t.Run(test.status, func(t *testing.T) {
			t.Parallel()
			c := &tableCopy{running: newExactCopy(t, 1)}
			c.failures = map[string]string{test.statement: test.state}
			c.startWith(stopTable)
			c.runUntil("the status", func() bool { return strings.Contains(c.task.WaitingFor(), test.status) })
			assert.Equal(t, "the copy is complete", c.report().About(itemsTopic).State == tablesink.CopyComplete, false)
			c.change(func() { c.failures = nil })
			c.wantEvents("r complete:1")
		})
	}
}

func TestASnapshotWithoutReviewsGivesUpNoTable(t *testing.T) {
	r := newExactCopy(t, 1)
	r.failures = map[string]string{`SELECT "id"`: stateNoPrivilege}
	r.start(append(recipe, stopTable, "snapshot.mode=initial_only")...).wantFailure("GRANT SELECT")
}

func TestAKeyThatIsNotValidIsRefusedOnlyIfARowHasNull(t *testing.T) {
	for _, hasNull := range []bool{false, true} {
		t.Run(fmt.Sprint("a row has NULL: ", hasNull), func(t *testing.T) {
			t.Parallel()
			c := newCopyWithoutTables(t)
			c.change(func() { c.isNotValid, c.hasNull = true, hasNull })
			c.startWith(stopTable)
			if hasNull {
				c.awaitUncopied("NOT NULL")
			} else {
				c.wantEvents("r complete:1")
			}
		})
	}
}

func TestRowsThatAnEarlierSnapshotMayHaveLeftOutAreADoubt(t *testing.T) {
	for _, test := range []struct {
		isNotValid, hasNull bool
		want                tablesink.Completeness
	}{{true, true, tablesink.CopyUnknown}, {true, false, tablesink.CopyComplete}, {false, true, tablesink.CopyComplete}} {
		t.Run(fmt.Sprint(test), func(t *testing.T) {
			t.Parallel()
			c := newCopyWithoutTables(t)
			c.startWith(stopTable)
			c.wantEvents("r complete:1")
			c.change(func() {
				c.isNotValid, c.hasNull = test.isNotValid, test.hasNull
				c.definitions[0].Indexes = []uniqueIndex{{Columns: []string{"id"}, Proof: provedUnlessNull}}
			})
			c.runUntil("the search for equal keys", func() bool { return c.stored("public.items").SearchedKeys != "" })
			assert.Equal(t, "the doubt", c.stored("public.items").MayHaveSkipped, test.want == tablesink.CopyUnknown)
			c.awaitVerdict(test.want)
		})
	}
}

func TestAPartitionBesideOneThatIsSentAsAWholeReachesNoTopic(t *testing.T) {
	all := []table{
		{OID: 1, Partitioned: true, captured: true},
		{OID: 2, Root: 1, Ancestors: []uint32{2, 1}, Partitioned: true, captured: true, Streamed: true},
		{OID: 3, Root: 1, Ancestors: []uint32{3, 2, 1}, captured: true},
		{OID: 4, Root: 1, Ancestors: []uint32{4, 1}, captured: true},
	}
	assert.Equal(t, "the tables", unsentTables(all, all), all[3:])
}

func TestWhichTablesReachNoTopic(t *testing.T) {
	family := []table{{OID: 1, Name: "root", Partitioned: true}, {OID: 2, Root: 1, Name: "a"}, {OID: 3, Root: 1, Name: "b"}}
	// Each table has c if the lists match it, and s if the server sends its changes.
	for states, want := range map[string]string{
		"cs c c": "", "cs - -": "", "c cs cs": "", "c": "", "c cs c": "b", "- cs c": "b", "c c c": "root", "c s s": "root", "s c c": "ab",
	} {
		var all []table
		for i, state := range strings.Fields(states) {
			all = append(all, family[i])
			all[i].Ancestors = []uint32{all[i].OID, 1}
			all[i].captured, all[i].Streamed = strings.Contains(state, "c"), strings.Contains(state, "s")
		}
		got := ""
		for _, unsent := range unsentTables(all, all) {
			got += unsent.Name
		}
		assert.Equal(t, states, got, want)
	}
}
