// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"fmt"
	"strings"
	"testing"

	"gregor/connect"
	"gregor/connect/sql/internal/cdc/logtest"
	"gregor/connect/sql/internal/cdc/offset"
	"gregor/internal/service/connect/tablesink"
	"gregor/internal/testing/assert"
)

func TestWhatIndexesProveAboutAKey(t *testing.T) {
	id, both := []string{"id"}, []string{"id", "mood"}
	for _, c := range []struct {
		setting string
		indexes []uniqueIndex
		want    keyProof
	}{
		{"", []uniqueIndex{{both, provedUnlessNull, 0}}, provedUnlessNull},
		{"", []uniqueIndex{{both, provedWithNull, 0}}, provedWithNull},
		{"", []uniqueIndex{{both, provedUnlessNull, 0}, {id, provedNotNull, 0}}, provedNotNull},
		{"message.key.columns=public.items:id", []uniqueIndex{{both, provedNotNull, 0}}, unproved},
		{"message.key.columns=public.items:mood,id", []uniqueIndex{{id, provedNotNull, 0}}, provedNotNull},
		{"message.key.columns=public.other:id", []uniqueIndex{{both, provedNotNull, 0}}, provedNotNull},
	} {
		d := itemsDefinition()
		d.Key, d.Indexes = both, c.indexes
		got := assert.Must(optionsOf(strings.Fields(c.setting)...).withKeyProof("public.items", d))
		assert.Equal(t, fmt.Sprint(c.setting, c.indexes), got.KeyProof, c.want)
	}
}

func deleteOf(oid uint32, id string) []byte { return logtest.Change('D', oid, logtest.Row('K', id)) }

func TestRowsWithTheSameKeyAreReportedUntilARefill(t *testing.T) {
	for name, c := range map[string]struct {
		changes [][]byte
		// rows is the number of rows with the key 7 in items and in items2.
		rows [2]int
		want tablesink.Completeness
	}{
		"a new key":                 {[][]byte{insertOf(itemsOID, "7")}, [2]int{1, 0}, tablesink.CopyComplete},
		"the key of another table":  {[][]byte{insertOf(itemsOID, "7")}, [2]int{1, 1}, tablesink.CopyIncomplete},
		"a deleted key":             {[][]byte{deleteOf(itemsOID, "7")}, [2]int{0, 0}, tablesink.CopyComplete},
		"a deleted key that exists": {[][]byte{deleteOf(itemsOID, "7")}, [2]int{0, 1}, tablesink.CopyIncomplete},
		"a key that returns":        {[][]byte{deleteOf(itemsOID, "7"), insertOf(itemsOID, "7")}, [2]int{1, 0}, tablesink.CopyComplete},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			copied, settings := newRoutedCopy(t, routeTo(itemsTopic)...)

			// The keys wait in the offset for the next run, because this one cannot count them.
			copied.change(func() { copied.failures = map[string]string{"SELECT to_jsonb(r) FROM (SELECT place": stateLocked} })
			copied.commitMessages(itemsOID, "items", c.changes...)
			copied.runUntil("a noted key", func() bool { return len(copied.events) >= len(c.changes) && copied.notedKeys() > 0 })
			// Unlike PostgreSQL, the mock does not repeat a transaction for a task that has stopped inside it.
			copied.runUntil("the commit", func() bool { return !assert.Must(storedOffset(t.Context(), copied.task, "shop")).IsInside() })
			copied.stop()
			copied.change(func() {
				copied.failures, copied.counts = nil, map[string]int{"items": c.rows[0], "items2": c.rows[1]}
			})
			copied.startWith(settings...)
			copied.runUntil("the count", func() bool { return copied.notedKeys() == 0 })
			copied.awaitVerdict(c.want)
			if c.want == tablesink.CopyComplete {
				assert.Equal(t, "the stored doubt", copied.stored("public.items").KeyDoubt, "")
				return
			}

			copied.wantStatus("have had the same key (id),")
			copied.events = nil
			copied.startWith(append(settings, copied.running.advisedSetting())...)
			copied.wantEvents("t filling", "r filling") // The rows of items2 are still to come.
			assert.Equal(t, "the key after the refill", copied.stored("public.items").SharedKey, "")
		})
	}
}

func (c *tableCopy) notedKeys() int {
	if stored := assert.Must(storedOffset(c.t.Context(), c.task, "shop")); stored.Incremental != nil {
		return len(stored.Incremental.Keys)
	}
	return 0
}

// Release 0.8 has stored no result of a search, so this also is what a copy of that release meets.
func TestASearchFindsEqualKeysWithNull(t *testing.T) {
	t.Parallel()
	c := newTableCopy(t)
	c.change(func() { c.definitions[0].Indexes = []uniqueIndex{{[]string{"id"}, provedUnlessNull, 0}} })
	c.runUntil("a search", func() bool { return c.stored("public.items").SearchedKeys != "" })
	c.awaitVerdict(tablesink.CopyComplete)

	c = newTableCopy(t)
	c.change(func() {
		c.definitions[0].Indexes, c.hasEqualKeys = []uniqueIndex{{[]string{"id"}, provedUnlessNull, 0}}, true
	})
	c.awaitVerdict(tablesink.CopyIncomplete)
	c.wantStatus("have had the same key (id),")
	c.commit(7, itemsOID, "items", "7")
	c.wantEvents("c filling")
}

func TestASearchThatFailsAfterReadingRowsIsNotRepeated(t *testing.T) {
	const search = "SELECT to_jsonb(r) FROM (SELECT true AS found"
	for state, isRepeated := range map[string]bool{"53400": false, stateCancelled: false, stateNoPrivilege: true} {
		t.Run(state, func(t *testing.T) {
			t.Parallel()
			c := newTableCopy(t)
			c.change(func() {
				c.definitions[0].Indexes = []uniqueIndex{{Columns: []string{"id"}, Proof: provedUnlessNull}}
				c.failures = map[string]string{search: state}
			})
			c.runUntil("the failure", func() bool { return strings.Contains(c.task.WaitingFor(), "cannot check") })

			c.change(func() { c.statements = nil })
			for _, version := range []uint32{1, 2} {
				c.change(func() {
					c.definitions[0].PublicationVersion, c.definitions[0].PublicationSettings = version, fmt.Sprint(version)
				})
				c.runUntil("a review", func() bool { return c.stored("public.items").PublicationVersion == version })
			}
			assert.Equal(t, "another search", c.ran(search) >= 0, isRepeated)
		})
	}
}

func TestWhichTablesOfATopicCanHaveTheSameKey(t *testing.T) {
	const (
		merge   = " transforms.r.type=RegexRouter transforms.r.regex=shop.* transforms.r.replacement=all"
		insert  = merge + " transforms.k.type=InsertField$Key transforms.k."
		logical = merge + " transforms.k.type=ByLogicalTableRouter transforms.k.topic.replacement=all transforms.k.topic.regex="
		onlyA   = " transforms.k.predicate=p predicates=p predicates.p.type=TopicNameMatches predicates.p.pattern=.*a"
	)
	for settings, want := range map[string]string{
		"transforms=r" + merge: "abc",
		"transforms=k,r" + insert + "static.field=site transforms.k.static.value=eu":         "abc",
		"transforms=k,r" + insert + "static.field=site transforms.k.static.value=eu" + onlyA: "bc",
		"transforms=k,r" + insert + "topic.field=table":                                      "b",
		"transforms=r,k" + insert + "topic.field=table":                                      "abc",
		"transforms=k" + logical + ".*":                                                      "b",
		"transforms=k" + logical + ".* transforms.k.key.enforce.uniqueness=false":            "abc",
		"transforms=r,k" + logical + ".*":                                                    "abc",
		"transforms=k,r" + logical + "other":                                                 "abc",
	} {
		assert.Equal(t, settings, rivalsOfB(settings, 0, 0, 0), want)
	}

	assert.Equal(t, "the partitions of one index", rivalsOfB("transforms=r"+merge, 9, 9, 9), "b")
	assert.Equal(t, "partitions and another table", rivalsOfB("transforms=r"+merge, 9, 9, 0), "abc")
}

// rivalsOfB takes the partitioned indexes of the tables a, b and c, and returns the names of the rivals of b.
func rivalsOfB(settings string, roots ...uint32) (names string) {
	c := captureOf(optionsOf(strings.Fields(settings)...), definition{})
	for i, name := range []string{"a", "b", "c"} {
		d := itemsDefinition()
		d.Schema = "public"
		d.Indexes = []uniqueIndex{{Columns: d.Key, Root: roots[i]}}
		d = assert.Must(c.withKeyProof("public."+name, d))
		c.change("public."+name, tableState{stored: &d, listed: &table{Name: name}})
	}
	for _, rival := range c.states.rivalsOf("public.b", itemsDefinition().Key) {
		names += rival.Name
	}
	return names
}

func TestARowWhoseKeyIsWhollyNullStopsOnlyItsTable(t *testing.T) {
	t.Parallel()
	c := newTableCopy(t)
	c.commit(7, itemsOID, "items", logtest.Null)
	c.advisedSetting()
	c.wantStatus("NULL in all columns of its key")
}

func TestKeysThatDoNotFitIntoAnOffsetLeaveADoubtOnlyIfOneWasRemoved(t *testing.T) {
	for _, isRemoved := range []bool{false, true} {
		d := itemsDefinition()
		d.SearchedKeys = "1"
		c := captureOf(&options{}, d)
		c.backlog = &offset.Incremental{}
		c.restoreNotedKeys()
		for i := range 2 * maxStoredKeyBytes / keyOverhead {
			id := keyID{columns: keySeparator + "id", values: fmt.Sprint(keySeparator, "=", i)}
			c.appendToOffset(id, notedKey{table: "public.items", isRemoved: isRemoved && i == 0})
		}
		assert.Equal(t, "the listed keys", len(c.backlog.Keys), 0)

		c.restoreNotedKeys()
		d = c.states.definition("public.items")
		assert.Equal(t, "the search after a restart", d.SearchedKeys, "")
		assert.Equal(t, "a doubt after a restart", strings.Contains(wholeCopy(d).completeness().Reason, "could not check"), isRemoved)
		assert.Equal(t, "the doubt after its token", d.withoutConfirmed([]string{d.KeyDoubt}).KeyDoubt, "")
	}
}

func optionsOf(settings ...string) *options {
	return assert.Must(readOptions(assert.Must(Plugin().Configure(config(settings...))), connect.Access{}))
}
