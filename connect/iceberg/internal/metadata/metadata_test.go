// SPDX-License-Identifier: Apache-2.0

package metadata

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"

	"gregor/internal/testing/assert"
)

const foreign = `{"format-version":2,"table-uuid":"u","location":"s3://b/t","last-sequence-number":2,"last-column-id":1,
"schemas":[{"type":"struct","schema-id":0,"fields":[{"id":1,"name":"a","required":false,"type":"int","doc":"note"}]}],
"partition-specs":[{"spec-id":0,"fields":[]}],"properties":{"owner":"x"},"current-snapshot-id":2,"future":[1],
"refs":{"main":{"snapshot-id":2,"type":"branch","min-snapshots-to-keep":1}},"statistics":[{"snapshot-id":1},{"snapshot-id":2}],
"snapshots":[{"snapshot-id":1},{"snapshot-id":2,"parent-snapshot-id":1,"extra":true}],
"snapshot-log":[{"snapshot-id":1,"timestamp-ms":1},{"snapshot-id":2,"timestamp-ms":2}]}`

func TestACommitKeepsWhatOthersHaveSet(t *testing.T) {
	m := assert.Must(Parse([]byte(foreign)))
	c := Change{Base: m, Snapshot: &Snapshot{ID: 3, SequenceNumber: 3}, Properties: map[string]string{"p": "1"}, Expire: []int64{1}}
	next := assert.Must(c.Apply(m, "v1", time.UnixMilli(5)))
	text := string(assert.Must(next.Encode())) + string(assert.Must(json.Marshal(c)))

	for _, want := range []string{
		`"future":[1]`, `"extra":true`, `"doc":"note"`, `{"owner":"x","p":"1"}`, `"statistics":[{"snapshot-id":2}]`,
		`"main":{"snapshot-id":3,"type":"branch","min-snapshots-to-keep":1}`, `"snapshot-log":[{"snapshot-id":2,`,
		`{"type":"assert-ref-snapshot-id","ref":"main","snapshot-id":2}`, `{"action":"remove-snapshots","snapshot-ids":[1]}`,
	} {
		if !strings.Contains(text, want) {
			t.Errorf("got %s, want %s in it", text, want)
		}
	}

	_, err := c.Apply(next, "v2", time.UnixMilli(6))
	assert.Equal(t, "a repeated commit conflicts", errors.Is(err, ErrConflict), true)
	assert.Equal(t, "ancestors", len(next.Ancestry(2)), 1)
}

func TestParseRefusesOtherTables(t *testing.T) {
	for _, c := range []struct{ old, replacement, want string }{
		{foreign, "[]", "not a JSON object"},
		{`"format-version":2`, `"format-version":1`, `format version "1"`},
		{`"format-version":2`, `"format-version":3`, `format version "3"`},
		{`"type":"int"`, `"type":"variant"`, "cannot be read"},
		{`"table-uuid":"u",`, "", "lacks the id"},
		{`"schema-id":0`, `"schema-id":5`, "lacks the id"},
		{`"spec-id":0`, `"spec-id":5`, "lacks the id"},
		{`"main":{"snapshot-id":2`, `"main":{"snapshot-id":7`, "lacks the current snapshot 7"},
	} {
		_, err := Parse([]byte(strings.Replace(foreign, c.old, c.replacement, 1)))
		assert.Result(t, "a table with "+c.replacement, "", err, "error: "+c.want)
		assert.Equal(t, c.want+" is final", errors.Is(err, ErrUnsupported), true)
	}
}

func TestANewTableHasNoNulls(t *testing.T) {
	text := assert.Must(newTable().Encode())
	if strings.Contains(string(text), "null") {
		t.Errorf("got %s, want empty lists and maps in place of null", text)
	}
	assert.Equal(t, "the current snapshot", assert.Must(Parse(text)).Current(), nil)
}

func TestAncestryEndsAtACycle(t *testing.T) {
	m := Metadata{Snapshots: []Snapshot{{ID: 1, ParentID: new(int64(2))}, {ID: 2, ParentID: new(int64(1))}}}
	assert.Equal(t, "ancestors", m.Ancestry(2), []*Snapshot{&m.Snapshots[1], &m.Snapshots[0]})
}
