// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"errors"
	"testing"

	"gregor/connect"
	"gregor/internal/schema"
)

func TestLastSchemaComesFromTheRecordOrTheRegistry(t *testing.T) {
	table := newTypeTable(t)
	for _, class := range []string{"Avro", "JsonSchema"} {
		c := converter(class, table.url)
		if s, err := LastSchema(c, class, nil); s != nil || err != nil {
			t.Errorf("%s, without a subject: %v, %v; want nothing", class, s, err)
		}

		row := &connect.Schema{Kind: connect.KindStruct, Fields: []connect.Field{
			{Name: "a", Schema: optionalString}, {Name: "b", Schema: &connect.Schema{Kind: connect.KindString}},
		}}
		written, err := c.Encode(class, nil, connect.Data{Schema: row, Value: connect.Struct{Schema: row, Values: []any{"a", "b"}}})
		if err != nil {
			t.Fatal(err)
		}
		for _, last := range [][]byte{written, nil, []byte("text of another producer")} {
			s, err := LastSchema(c, class, last)
			if err != nil || s == nil || !s.Fields[0].Schema.Optional || s.Fields[1].Schema.Optional {
				t.Errorf("%s, after %q: %v, %v; want an optional and a required field", class, last, s, err)
			}
		}
	}
}

func TestGeneralizedSumTypesFailOnlyWhereTheyMatter(t *testing.T) {
	table := newTypeTable(t)
	for text, want := range map[string]bool{
		`["null","int"]`: false, `["long","int"]`: true, `{"type":"array","items":{"type":"enum","name":"E","symbols":["A"]}}`: true,
	} {
		topic, r := table.register(schema.Avro, text)
		_, err := converter("Avro", table.url, sumTypesSetting+"=true").Decode(topic, nil, append(r.AppendPrefix(nil, r.ID, nil), 2, 0))
		if errors.As(err, new(*connect.SettingError)) != want || (!want && err != nil) {
			t.Errorf("%s: %v, want a refusal: %v", text, err, want)
		}
	}
}
