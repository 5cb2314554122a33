// SPDX-License-Identifier: Apache-2.0

package proxy

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/schema"
	"gregor/internal/testing/assert"
)

func TestEncodeWithoutASchema(t *testing.T) {
	for _, c := range []struct {
		format     format
		data, want string
	}{
		{formatJSON, `{ "n": 9007199254740993 }`, `{"n":9007199254740993}`},
		{formatJSON, `"null"`, `"null"`},
		{formatString, `"a\nb"`, "a\nb"},
		{formatString, `1`, "error: needs a string"},
		{formatBinary, `"YQ=="`, "a"},
		{formatBinary, `"YQ"`, "a"},
		{formatBinary, `"a b"`, "error: illegal base64"},
	} {
		got, err := encoder{format: c.format}.encode(json.RawMessage(c.data), schema.Hints{})
		assert.Result(t, fmt.Sprint(c.data, " as ", c.format), string(got), err, c.want)
	}

	for _, f := range []format{formatString, formatBinary} {
		for data, want := range map[string]bool{`null`: true, `""`: false} {
			got := assert.Must(encoder{format: f}.encode(json.RawMessage(data), schema.Hints{}))
			assert.Equal(t, fmt.Sprint("whether ", data, " as ", f, " is a tombstone"), got == nil, want)
		}
	}

	_, err := encoder{format: formatJSON}.encode(json.RawMessage(`{}`), schema.Hints{Unknown: []string{"7"}})
	assert.Result(t, "a consumed record that has lost a field", "", err, "error: its JSON lacks the fields 7")
}

func TestDecodeWithoutASchema(t *testing.T) {
	for _, c := range []struct {
		format     format
		key, value []byte
		want       string
	}{
		{formatBinary, nil, []byte{}, `[null,""]`},
		{formatString, []byte("k"), nil, `["k",null]`},
		{formatJSON, []byte("plain"), []byte("\uFEFF[1]"), `["plain",[1]]`},
		{formatJSON, []byte("\xff"), []byte("1"), "error: 50002 The record at offset 4 of t-2 cannot be read as JSON"},
		{formatJSON, nil, []byte("plain"), "error: it is not JSON"},
		{formatJSON, nil, []byte("\"\xff\""), "error: it is not JSON"},
	} {
		record := &kgo.Record{Topic: "t", Partition: 2, Offset: 4, Key: c.key, Value: c.value}
		got, err := new(session).decodeRecord(t.Context(), c.format, record)
		shown := assert.Must(json.Marshal([]any{got.Key, got.Value}))
		assert.Result(t, fmt.Sprintf("%q and %q as %s", c.key, c.value, c.format), string(shown), withCode(err), c.want)
	}
}

func TestSubjectOfAValue(t *testing.T) {
	record := schema.Source{Format: schema.Avro, Text: `{"type":"record","name":"shop.Order","fields":[]}`}
	for _, c := range []struct {
		choice schemaChoice
		source schema.Source
		want   string
	}{
		{schemaChoice{}, schema.Source{}, "t-value"},
		{schemaChoice{Subject: "own", Strategy: "RECORD_NAME"}, record, "own"},
		{schemaChoice{Strategy: "RECORD_NAME"}, record, "shop.Order"},
		{schemaChoice{Strategy: "TOPIC_RECORD_NAME"}, record, "t-shop.Order"},
		{schemaChoice{Strategy: "RECORD_NAME"}, schema.Source{}, "error: needs schema, schema_id or subject"},
		{schemaChoice{Strategy: "RecordNameStrategy"}, record, "error: subject_name_strategy must be"},
		{schemaChoice{}, schema.Source{Text: record.Text}, "error: schema needs type"},
	} {
		got, err := c.choice.subject("t", c.source, false)
		assert.Result(t, fmt.Sprintf("the subject of %+v with %+v", c.choice, c.source), got, err, c.want)
	}
}
