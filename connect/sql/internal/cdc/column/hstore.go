// SPDX-License-Identifier: Apache-2.0

package column

import (
	"strings"

	"gregor/connect"
	"gregor/internal/base/javahash"
	"gregor/internal/base/jsontext"
)

// pair is an entry of an hstore. Its value is a string or nil.
type pair struct {
	key   string
	value any
}

func (o Options) hstore() Codec {
	schema, represent := named(connect.KindString, dataPackage+"Json"), pairsAsJSON
	if o.Hstore == "map" {
		schema = &connect.Schema{Kind: connect.KindMap, Key: plain(connect.KindString), Elem: plain(connect.KindString).AsOptional()}
		represent = pairsAsMap
	}
	codec := newCodec(schema, "", func(text string) (any, error) {
		pairs, err := parseHstore(text)
		return represent(pairs), err
	})
	codec.Unchanged = represent([]pair{{string(o.Placeholder), string(o.Placeholder)}})
	return codec
}

// parseHstore reads text such as "a"=>"1", "b"=>NULL.
func parseHstore(text string) (pairs []pair, err error) {
	for text != "" {
		var p pair
		if p.key, text, err = cutQuoted(text); err != nil {
			return nil, err
		}
		text = strings.TrimPrefix(text, "=>")
		if rest, isNull := strings.CutPrefix(text, "NULL"); isNull {
			text = rest
		} else if p.value, text, err = cutQuoted(text); err != nil {
			return nil, err
		}
		pairs = append(pairs, p)
		text = strings.TrimPrefix(text, ", ")
	}
	return pairs, nil
}

func pairsAsMap(pairs []pair) any {
	entries := make(map[string]any, len(pairs))
	for _, p := range pairs {
		entries[p.key] = p.value
	}
	return entries
}

func pairsAsJSON(pairs []pair) any {
	// The order of Java's HashMap shows in Debezium's records.
	pairs = javahash.Order(pairs, javahash.DefaultCapacity, func(p pair) int32 { return javahash.String(p.key) })
	text := []byte{'{'}
	for i, p := range pairs {
		if i > 0 {
			text = append(text, ',')
		}
		text = append(jsontext.AppendQuoted(text, p.key), ':')
		if value, ok := p.value.(string); ok {
			text = jsontext.AppendQuoted(text, value)
		} else {
			text = append(text, "null"...)
		}
	}
	return string(append(text, '}'))
}
