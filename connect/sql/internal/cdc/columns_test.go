// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"fmt"
	"strings"
	"testing"

	"gregor/connect"
	"gregor/connect/sql/internal/cdc/column"
	"gregor/connect/sql/internal/cdc/event"
	"gregor/internal/testing/assert"
)

func pricesDefinition() definition {
	return definition{
		OID: itemsOID, Key: []string{"id"}, Files: map[uint32]string{itemsOID: "1"}, ColumnCount: 2,
		Columns: map[string]columnDefinition{
			"id": {Type: "integer", Number: 1, Version: "1"}, "price": {Type: "numeric(10,2)", Number: 2, Version: "1"},
		},
	}
}

func TestWhatFollowsFromAMigrationOfColumns(t *testing.T) {
	const nothing, read, refill = "nothing", "a snapshot", "a refill"
	type step func(*definition)
	rewrite := func(d *definition) { d.Files[itemsOID] = "2" }
	drop := func(d *definition) { delete(d.Columns, "price") }
	alter := func(name, kind string) step {
		return func(d *definition) {
			d.Columns[name] = columnDefinition{Type: kind, Number: d.Columns[name].Number, Version: "2"}
		}
	}
	add := func(name string, number int, isFilled bool) step {
		return func(d *definition) {
			d.Columns[name] = columnDefinition{Type: "numeric(10,2)", Number: number, Version: "2", IsFilled: isFilled}
			d.ColumnCount = number
		}
	}

	for name, c := range map[string]struct {
		steps                []step
		plain, withTruncates string
	}{
		"SET DEFAULT or SET NOT NULL":  {[]step{alter("price", "numeric(10,2)")}, nothing, nothing},
		"a default for the key":        {[]step{alter("id", "integer")}, nothing, nothing},
		"a nullable column":            {[]step{add("note", 3, false)}, nothing, nothing},
		"a dropped column":             {[]step{drop}, nothing, nothing},
		"a column with a default":      {[]step{add("note", 3, true)}, read, read},
		"a volatile default":           {[]step{add("note", 3, false), rewrite}, read, read},
		"a column after an unseen one": {[]step{add("note", 4, false)}, read, read},
		"a renamed column":             {[]step{drop, add("cost", 2, false)}, read, read},
		"a name that is used again":    {[]step{add("price", 3, false)}, read, read},
		"ALTER TYPE with USING":        {[]step{alter("price", "numeric(10,2)"), rewrite}, read, read},
		"more digits":                  {[]step{alter("price", "numeric(12,2)")}, nothing, nothing},
		"more places":                  {[]step{alter("price", "numeric(12,4)"), rewrite}, "the type of the column", read},
		"a key that becomes bigint":    {[]step{alter("id", "integer"), rewrite}, "may have been rewritten", refill},
		"a key that becomes text":      {[]step{alter("id", "text"), rewrite}, "from integer to text", "from integer to text"},
	} {
		old, now := pricesDefinition(), pricesDefinition()
		for _, change := range c.steps {
			change(&now)
		}
		old.ColumnNames, now.ColumnNames = old.namesByNumber(), now.namesByNumber()

		for followsTruncate, want := range map[bool]string{false: c.plain, true: c.withTruncates} {
			got := old.obstacle(now, followsTruncate)
			switch next := old.follow(now); {
			case got != "":
			case next.HasLostRows:
				got = refill
			case next.Unread:
				got = read
			default:
				got = nothing
			}
			if !strings.Contains(got, want) {
				t.Errorf("%s gives %q, want %q (truncate=follow: %v)", name, got, want, followsTruncate)
			}
		}
	}
}

func TestWhichTypesACopyCanWiden(t *testing.T) {
	for _, c := range []struct {
		from, to           string
		always, forIceberg bool
	}{
		{"numeric(10,2)", "numeric(38,2)", true, true},
		{"numeric(10,2)[]", "numeric(12,2)[]", true, true},
		{"numeric(10,2)", "numeric(11,3)", false, true},
		{"numeric(10,2)", "numeric(10,3)", false, false},
		{"numeric(10,2)", "numeric(12,1)", false, false},
		{"numeric(10,2)", "numeric(9,2)", false, false},
		{"numeric(10,2)", "numeric", false, false},
		{"numeric", "numeric(10,2)", false, false},
		{"real", "double precision", false, true},
		{"timestamp(3) without time zone", "timestamp without time zone", false, true},
		{"timestamp with time zone", "timestamp(3) with time zone", false, false},
		{"timestamp without time zone", "timestamp with time zone", false, false},
		{"time(0) without time zone", "timestamp without time zone", false, false},
	} {
		assert.Equal(t, c.from+" to "+c.to, canWiden(c.from, c.to, false), c.always)
		assert.Equal(t, c.from+" to "+c.to+" for Iceberg", canWiden(c.from, c.to, true), c.forIceberg)
	}
}

func TestOnlyAddingOrOnlyDroppingColumnsIsNoRenaming(t *testing.T) {
	for names, want := range map[string]bool{
		"id a b": false, "id a b c": false, "id b": false, "id a c": true, "id b a": true, "id c": true,
	} {
		assert.Equal(t, "from id a b to "+names, mayBeRenamed([]string{"id", "a", "b"}, strings.Fields(names)), want)
	}
}

func TestANullableColumnSendsOneRow(t *testing.T) {
	r := newExactCopy(t, 1, 2, 3)
	r.definitions = []definition{pricesDefinition()}
	r.start(recipe...).wantAndCommit("r1", "r2", "r3")

	r.change(func() {
		r.definitions[0].Columns["note"] = columnDefinition{Type: "text", Number: 3, Version: "2"}
		r.definitions[0].ColumnCount = 3
	})
	r.wantMark("r1", "complete:1")
	r.commit(7, itemsOID, "items", "7")
	r.wantMark("c7", "complete:1")
}

func TestAColumnThatWasSentUnderAnotherNameHasItsTableReadAgain(t *testing.T) {
	d := pricesDefinition()
	d.ColumnNames = d.namesByNumber()
	c := captureOf(&options{}, d)
	sent := []column.Column{{Name: "id"}, {Name: "price"}, {Name: "draft"}}
	c.noteSentColumns(event.Relation{Schema: "public", Name: "items", Columns: sent})
	assert.Equal(t, "stored positions", len(c.unstored), 1)
	assert.Equal(t, "unread after a new column", c.states.definition("public.items").Unread, false)

	now := pricesDefinition()
	now.Columns["note"], now.ColumnCount = columnDefinition{Number: 3, Version: "2"}, 3
	now.ColumnNames = now.namesByNumber()
	assert.Equal(t, "unread after its renaming", c.states.definition("public.items").follow(now).Unread, true)
}

func TestOnlyAnUpdateOfAnExactCopyLosesItsOldRow(t *testing.T) {
	text := &connect.Schema{Kind: connect.KindString, Optional: true}
	fields := []connect.Field{{Name: "before", Schema: text}, {Name: "op", Schema: text}}
	envelope := &connect.Schema{Kind: connect.KindStruct, Fields: fields}
	for _, c := range []struct {
		op            string
		isExact, want bool
	}{{"u", true, true}, {"d", true, false}, {"u", false, false}} {
		source := &task{options: &options{Options: event.Options{ExactCopy: c.isExact}}, count: func(string, int64) {}}
		value := connect.Struct{Schema: envelope, Values: []any{"old", c.op}}
		smaller, isSmaller := source.Shrink(connect.Record{Value: connect.Data{Value: value}})
		hasLostRow := smaller.Value.Value.(connect.Struct).Get("before") == nil
		assert.Equal(t, fmt.Sprint(c), [2]bool{isSmaller, hasLostRow}, [2]bool{c.want, c.want})
		assert.Equal(t, "the original", value.Get("before"), any("old"))
	}
}
