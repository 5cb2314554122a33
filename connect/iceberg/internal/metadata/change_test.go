// SPDX-License-Identifier: Apache-2.0

package metadata

import (
	"encoding/json"
	"errors"
	"fmt"
	"testing"
	"time"

	"gregor/connect/iceberg/internal/schema"
	"gregor/internal/testing/assert"
)

func withColumns(id, columns int) *schema.Schema {
	s := &schema.Schema{ID: id}
	for i := 1; i <= columns; i++ {
		s.Fields = append(s.Fields, schema.Field{ID: i, Name: fmt.Sprint("c", i), Type: schema.Of(schema.Int)})
	}
	return s
}

func newTable() *Metadata {
	return New(Definition{Schema: *withColumns(0, 1)}, "u", "s3://b/t", time.UnixMilli(100))
}

func TestAChangeIsRefusedWhenItsRequirementFails(t *testing.T) {
	base := assert.Must(Parse([]byte(foreign)))
	snapshot := Change{Base: base, Snapshot: &Snapshot{ID: 9, SequenceNumber: 3}}
	column := Change{Base: base, Schema: withColumns(1, 2)}
	expiry := Change{Base: base, Expire: []int64{1}}
	otherHead := func(m *Metadata) { m.CurrentSnapshotID = 1 }

	for name, c := range map[string]struct {
		change    Change
		meanwhile func(*Metadata)
		want      string
	}{
		"a table that was made again":  {snapshot, func(m *Metadata) { m.UUID = "v" }, "error: another id"},
		"another current schema":       {snapshot, func(m *Metadata) { m.CurrentSchemaID = 1 }, "error: another schema"},
		"a column id that is taken":    {column, func(m *Metadata) { m.LastColumnID = 2 }, "error: another schema"},
		"a schema id that is taken":    {column, func(m *Metadata) { m.Schemas = append(m.Schemas, *withColumns(1, 1)) }, "error: later schema"},
		"a snapshot on another head":   {snapshot, otherHead, "error: another snapshot"},
		"an expiry on another head":    {expiry, otherHead, "error: another snapshot"},
		"a column on another head":     {column, otherHead, ""},
		"a commit to another branch":   {snapshot, func(m *Metadata) { m.LastSequenceNumber = 3 }, "error: later sequence number"},
		"a tag on an expired snapshot": {expiry, func(m *Metadata) { m.Refs["audit"] = Ref{SnapshotID: 1} }, `error: "audit" names`},
	} {
		current := assert.Must(Parse([]byte(foreign)))
		c.meanwhile(current)
		_, err := c.change.Apply(current, "v1", time.UnixMilli(5))
		assert.Result(t, name, "", err, c.want)
		assert.Equal(t, name+" is a conflict", errors.Is(err, ErrConflict), c.want != "")
	}
}

func TestApplyLeavesItsBaseUnchanged(t *testing.T) {
	m := assert.Must(Parse([]byte(foreign)))
	before := string(assert.Must(m.Encode()))

	c := Change{
		Base: m, Schema: withColumns(1, 3), Snapshot: &Snapshot{ID: 3, SequenceNumber: 3},
		Properties: map[string]string{"owner": "y"}, Expire: []int64{1},
	}
	next := assert.Must(c.Apply(m, "v1", time.UnixMilli(5)))
	assert.Equal(t, "the base", string(assert.Must(m.Encode())), before)
	assert.Equal(t, "the next schema", next.Schema(), c.Schema)
	assert.Equal(t, "the next last column id", next.LastColumnID, 3)
}

func TestLogsAreBoundedAndIgnoreAClockThatRunsBackwards(t *testing.T) {
	m := newTable()
	m.Properties = map[string]string{"write.metadata.previous-versions-max": "2"}
	for i, millis := range []int64{200, 150, 300} {
		id := int64(i + 1)
		c := Change{Base: m, Snapshot: &Snapshot{ID: id, SequenceNumber: id, TimestampMillis: millis}}
		m = assert.Must(c.Apply(m, fmt.Sprint("v", id), time.UnixMilli(millis)))
	}
	assert.Equal(t, "snapshot log", m.SnapshotLog, []SnapshotEntry{{1, 200}, {2, 200}, {3, 300}})
	assert.Equal(t, "metadata log", m.MetadataLog, []FileEntry{{"v2", 200}, {"v3", 200}})

	m = assert.Must(Change{Base: m, Expire: []int64{2}}.Apply(m, "v4", time.UnixMilli(400)))
	assert.Equal(t, "snapshot log after the middle one has expired", m.SnapshotLog, []SnapshotEntry{{3, 300}})
}

func TestTheRequestOfAChange(t *testing.T) {
	const always = `{"requirements":[{"type":"assert-table-uuid","uuid":"u"},{"type":"assert-current-schema-id","current-schema-id":0},` +
		`{"type":"assert-last-assigned-field-id","last-assigned-field-id":1}`
	m := newTable()

	assert.Equal(t, "a property of a table without snapshots",
		string(assert.Must(json.Marshal(Change{Base: m, Properties: map[string]string{"p": "1"}}))),
		always+`,{"type":"assert-ref-snapshot-id","ref":"main","snapshot-id":null}],"updates":[{"action":"set-properties","updates":{"p":"1"}}]}`)
	assert.Equal(t, "a schema",
		string(assert.Must(json.Marshal(Change{Base: m, Schema: withColumns(1, 1)}))),
		always+`],"updates":[{"action":"add-schema","schema":{"type":"struct","schema-id":1,"fields":[`+
			`{"id":1,"name":"c1","required":false,"type":"int"}]},"last-column-id":1},{"action":"set-current-schema","schema-id":-1}]}`)
}
