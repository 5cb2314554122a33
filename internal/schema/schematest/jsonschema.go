// SPDX-License-Identifier: Apache-2.0

package schematest

import (
	"fmt"
	"strconv"
	"strings"

	"gregor/internal/base/jsontext"
)

// jsonType is a generated JSON schema.
type jsonType struct {
	text  string
	value func() string
}

func (g *generator) jsonSchema() (string, func() Value) {
	root := g.jsonObject(2)
	return root.text, func() Value { return Value{Payload: []byte(root.value())} }
}

func (g *generator) jsonObject(depth int) jsonType {
	var properties []string
	var types []jsonType
	for i := range 1 + g.IntN(4) {
		types = append(types, g.jsonType(depth))
		properties = append(properties, fmt.Sprintf(`"f%d":%s`, i+1, types[i].text))
	}

	return jsonType{`{"type":"object","properties":{` + strings.Join(properties, ",") + `}}`, func() string {
		var members []string
		for i, t := range types {
			members = append(members, fmt.Sprintf(`"f%d":%s`, i+1, t.value()))
		}
		return "{" + strings.Join(members, ",") + "}"
	}}
}

func (g *generator) jsonType(depth int) jsonType {
	if depth > 0 && g.IntN(4) == 0 {
		return g.jsonObject(depth - 1)
	}
	if depth > 0 && g.IntN(4) == 0 {
		item := g.jsonType(depth - 1)
		pair := func() string { return "[" + item.value() + "," + item.value() + "]" }
		return jsonType{`{"type":"array","items":` + item.text + `}`, pair}
	}

	integer := func() string {
		if g.IntN(20) == 0 {
			g.doubtful = true
			return "18446744073709551617"
		}
		return strconv.FormatInt(g.integer(64), 10)
	}
	return pick(g,
		jsonType{`{"type":"integer"}`, integer},
		jsonType{`{"type":"number"}`, func() string { return pick(g, "0.1", "-12.5", "1.7976931348623157E308", "2.5E-300") }},
		jsonType{`{"type":"boolean"}`, func() string { return pick(g, "true", "false") }},
		jsonType{`{"type":"string"}`, func() string { return string(jsontext.AppendQuoted(nil, g.text())) }},
	)
}
