// SPDX-License-Identifier: Apache-2.0

package format

import (
	"strings"
	"testing"

	"gregor/connect"
	"gregor/internal/testing/assert"
)

// describe returns the type of a schema in a short form, such as {a:[int64]}.
func describe(s *connect.Schema) string {
	switch {
	case s.Name == connect.TimestampName:
		return "time"
	case s.Kind == connect.KindArray:
		return "[" + describe(s.Elem) + "]"
	case s.Kind == connect.KindStruct:
		var fields []string
		for _, f := range s.Fields {
			fields = append(fields, f.Name+":"+describe(f.Schema))
		}
		return "{" + strings.Join(fields, " ") + "}"
	}
	return map[connect.Kind]string{
		connect.KindBool: "bool", connect.KindInt64: "long", connect.KindFloat64: "double", connect.KindString: "text",
	}[s.Kind]
}

func (s spooled) columnTypes() string {
	root, _ := s.fileShape()
	return describe(root.schema)
}

func TestTheColumnsThatValuesGet(t *testing.T) {
	deep := strings.Repeat("[", maxDepth+2) + "1" + strings.Repeat("]", maxDepth+2)
	for _, c := range []struct{ values, want, mixed string }{
		{`{"a":null} {"a":7}`, "{a:long}", ""},
		{`{"a":null,"b":true}`, "{b:bool}", ""},
		{`{"a":null}`, "{value:text}", ""},
		{`{"a":[]} {"a":[null,1,2.5]}`, "{a:[double]}", ""},
		{`{"a":{}} {"a":{"b":"x","c":null}}`, "{a:{b:text}}", ""},
		{`{"a":[null]}`, "{_kafka_overflow:text}", ""},
		{`{"a":9007199254740992} {"a":0.5}`, "{a:double}", ""},
		{`{"a":9007199254740993} {"a":0.5}`, "{a:text}", "a"},
		{`{"o":{"b":1},"a":[]} {"o":{"b":"x"},"a":{}}`, "{a:text o:{b:text}}", "a o.b"},
		{`7 {"a":1}`, "{a:long value:long}", ""},
		{`{"a":` + deep + `}`, "{a:" + strings.Repeat("[", maxDepth) + "text" + strings.Repeat("]", maxDepth) + "}", ""},
	} {
		s := spoolJSON(t, newParquet(), strings.Fields(c.values)...)
		assert.Equal(t, c.values, s.columnTypes(), c.want)
		assert.Equal(t, c.values+": the mixed fields", strings.Join(s.Report().MixedFields, " "), c.mixed)
	}
}
