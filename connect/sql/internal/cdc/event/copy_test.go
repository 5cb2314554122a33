// SPDX-License-Identifier: Apache-2.0

package event

import (
	"fmt"
	"strings"
	"testing"

	"gregor/connect/sql/internal/cdc/logtest"
)

func TestRowsThatPassThroughADeferrableKeyAreNoticed(t *testing.T) {
	move := func(from, to string) []byte {
		return logtest.Change('U', 1, logtest.Row('O', from, "a", "b"), logtest.Row('N', to, "a", "b"))
	}
	for name, c := range map[string]struct {
		first, second []byte
		want          int
	}{
		"onto a row that moves later":  {move("1", "2"), move("2", "3"), 1},
		"onto a key that is free":      {move("2", "3"), move("1", "2"), 0},
		"an insert, and then a delete": {insert("1", "c", "d"), logtest.Change('D', 1, logtest.Row('O', "1", "a", "b")), 1},
		"an insert and its update":     {insert("1", "a", "b"), move("1", "1"), 0},
	} {
		r, relation := &recorder{t: t}, items()
		relation.KeyIsDeferrable = true
		err := r.stream("", StreamConfig{}, relation, []logged{{10, logtest.Begin(7, 19)}, {10, c.first}, {11, c.second}})
		if err != nil || r.conflicts != c.want {
			t.Errorf("%s: %d conflicts and %v, want %d", name, r.conflicts, err, c.want)
		}
	}
}

func TestWhatWouldMakeACopyDifferIsReported(t *testing.T) {
	const exact, byName = "gregor.exact.copy=true", " message.key.columns=public.items:name"
	const following = exact + " gregor.exact.copy.truncate=follow"
	update := func(note string) []byte { return logtest.Change('U', 1, logtest.Row('N', "1", "a", note)) }
	withDefault := func(r *Relation) { r.Columns[2].Default = "'new'::text" }
	for _, c := range []struct {
		settings string
		alter    func(*Relation)
		message  []byte
		want     string
	}{
		{exact, nil, logtest.Truncate(1), "cannot follow: TRUNCATE"},
		{exact + " skipped.operations=none", nil, logtest.Truncate(1), "set gregor.exact.copy.truncate=follow"},
		{following, nil, logtest.Truncate(1), "{id:null}"},
		{following, nil, logtest.Truncate(1), "__gregor.truncate"},
		{following, nil, insert(logtest.Null, "a", "b"), "NULL in all columns of its key"},
		{exact, nil, update(logtest.Unchanged), "cannot follow: the log lacks a large value"},
		{exact + byName, nil, update("b"), "cannot follow: the log lacks the old key"},
		{byName, nil, update("b"), "does not delete the old key"},
		{"", withDefault, update(logtest.Null), "warnings []"},
		{exact, withDefault, update(logtest.Null), "note:null}], warnings []"},
		{"", func(r *Relation) { r.KeyIsUnknown = true }, update("b"), "renamed or replaced"},
		{"gregor.strict.keys=true", func(r *Relation) { r.Key = []string{"twice"} }, update("b"), "lacks the key column public.items.twice"},
	} {
		r, relation := &recorder{t: t}, items()
		if c.alter != nil {
			c.alter(&relation)
		}
		err := r.stream(c.settings, StreamConfig{}, relation, inTransaction(c.message))
		if got := fmt.Sprintf("%v, warnings %v, error %v", r.lines, r.warnings, err); !strings.Contains(got, c.want) {
			t.Errorf("%q gives %s, want %q in it", c.settings, got, c.want)
		}
	}
}

func TestTopicsAreEscapedOnlyOnRequest(t *testing.T) {
	for settings, want := range map[string]string{"": "db.public.a_b__", "gregor.topic.escape=true": "db.public.a_b_u6ce8_u0020"} {
		if got := (&recorder{t: t}).options(settings).Topic("public", "a_b注 "); got != want {
			t.Errorf("with %q the topic is %s, want %s", settings, got, want)
		}
	}
}
