// SPDX-License-Identifier: Apache-2.0

package column

import (
	"strings"

	"gregor/connect"
	"gregor/internal/base/lazyregexp"
)

// generatedDefaults has the types whose defaults become those of schemas, each with what stands for a computed default.
var generatedDefaults = map[string]string{
	"bool": "f", "int2": "0", "int4": "0", "int8": "0", "float4": "0", "float8": "0", "numeric": "0.0", "bit": "0", "varbit": "0",
	"text": "", "varchar": "", "bpchar": "", "xml": "", "json": "{}", "jsonb": "{}", "uuid": "00000000-0000-0000-0000-000000000000",
	"date": epochDate, "time": midnight, "timestamp": epochTimestamp, "timestamptz": epochTimestamp, "interval": midnight,
}

var (
	computed = lazyregexp.New(`^\(?[\w.]+\(.*\)|^(?i:current_(date|time|timestamp)|localtime|localtimestamp)$`)
	literal  = lazyregexp.New(`'((?:[^']|'')*)'`)
)

// defaultValue returns the default of a column's schema, or nil.
func defaultValue(c Column, codec Codec) any {
	text, supported := generatedDefaults[c.Type.Name]
	switch {
	case !supported && c.Type.Labels == nil, c.Type.IsDomain, codec.Schema.Kind == connect.KindStruct:
		return nil
	case c.Default == "", strings.HasPrefix(c.Default, "NULL::"):
		return nil
	case !computed().MatchString(c.Default):
		text = c.Default
		if match := literal().FindStringSubmatch(text); match != nil {
			text = strings.ReplaceAll(match[1], "''", "'")
		}
	}
	value, err := codec.Decode(text)
	if err != nil {
		return nil // The default is an expression such as 1 + 2.
	}
	return value
}
