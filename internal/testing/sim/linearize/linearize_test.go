// SPDX-License-Identifier: Apache-2.0

package linearize

import (
	"strings"
	"testing"

	"gregor/internal/protocol/expect"
	"gregor/internal/testing/assert"
)

// Each history begins with the append a at offset 3, and goes on with the append b of two records.
func TestCheckFindsEachViolation(t *testing.T) {
	whole := []Record{{3, "a"}, {5, "b"}, {6, "b"}}
	for name, c := range map[string]struct {
		expected int64
		outcome  Outcome
		log      []Record
		want     string
	}{
		"a success":                  {3, Outcome{Written, 6}, whole, ""},
		"a conflict":                 {expect.None, Outcome{Conflict, 3}, whole[:1], ""},
		"unknown and written":        {3, Outcome{}, whole, ""},
		"unknown and not written":    {3, Outcome{}, whole[:1], ""},
		"two winners":                {expect.None, Outcome{Written, 6}, whole, "not linearizable"},
		"an unknown second winner":   {expect.None, Outcome{}, whole, "not linearizable"},
		"an invented conflict":       {3, Outcome{Conflict, expect.Unknown}, whole[:1], "not linearizable"},
		"a winner that vanished":     {expect.None, Outcome{Conflict, 4}, whole[:1], "the log contradicts"},
		"a conflict with itself":     {3, Outcome{Conflict, 6}, whole, "the log contradicts"},
		"a lost append":              {3, Outcome{Written, 6}, whole[:1], "the log contradicts"},
		"half of a command":          {3, Outcome{}, whole[:2], "the log contradicts"},
		"a read that lacks a record": {3, Outcome{Written, 5}, []Record{{3, "a"}, {4, "b"}, {5, "b"}}, "no prefix"},
	} {
		var h History
		h.Begin(Append{Key: "k", ID: "a", Count: 1, Expected: expect.None})(Outcome{Written, 3})
		h.Begin(Append{Key: "k", ID: "b", Count: 2, Expected: c.expected})(c.outcome)
		h.AddRead(Read{Key: "k", Reached: 5, Records: whole[:1]})

		got := strings.Join(h.Check(map[string][]Record{"k": c.log}), "\n")
		if !strings.HasPrefix(got, c.want) || (c.want == "" && got != "") {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
		n := h.Counts()
		assert.Equal(t, name+": operations", n.Written+n.Conflicts+n.Unknown+n.Reads, 3)
	}
}
