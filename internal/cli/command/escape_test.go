// SPDX-License-Identifier: Apache-2.0

package command

import (
	"encoding/json"
	"strings"
	"testing"

	"gregor/internal/testing/assert"
)

func TestEscaping(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"plain\ttext → é 🙂\n": "plain\ttext → é 🙂\n",
		"a\x1b[2Jb\n":         `a\u001b[2Jb` + "\n",
		"a\rb\b\x7f\x00\n":    `a\u000db\u0008\u007f\u0000` + "\n",
		"a\u009b2J\n":         `a\u009b2J` + "\n",
		"a\x9b2J\xe2\x80\n":   `a\x9b2J\xe2\x80` + "\n",
		"a\u202eb\n":          `a\u202eb` + "\n",
	} {
		// A buffer may end a write within a character.
		for cut := range len(text) + 1 {
			var out strings.Builder
			w := Escaping(&out)
			assert.Must(w.Write([]byte(text[:cut])))
			assert.Must(w.Write([]byte(text[cut:])))
			if out.String() != want {
				t.Errorf("%q cut at %d: got %q, want %q", text, cut, out.String(), want)
			}
		}
	}
}

func TestEscapedJSONKeepsItsValue(t *testing.T) {
	t.Parallel()
	const id = "a\x1b\x7f\u009b\u202e\\\u009b"
	var out strings.Builder
	assert.NoError(t, PrintJSON(Escaping(&out), id))

	var got string
	assert.NoError(t, json.Unmarshal([]byte(out.String()), &got))
	assert.Equal(t, "the value of "+out.String(), got, id)
	assert.Equal(t, "control codes in "+out.String(), strings.ContainsFunc(out.String(), controlsTerminal), false)
}

func TestCellsStayInTheirColumns(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	c := &Connection{Env: &Env{Out: &out}}
	rows := [][]any{{"a\nb", 1, "first\nsecond\x1b"}, {"\x1b[2J", 22, ""}}
	assert.NoError(t, c.PrintTable(nil, []string{"id", "n", "note"}, rows))
	assert.Equal(t, "the table", out.String(), `ID          N  NOTE
"a\nb"      1  first
               second\u001b
"\x1b[2J"  22
`)
}
