// SPDX-License-Identifier: Apache-2.0

package sink

import (
	"gregor/connect"
	"gregor/internal/service/connect/convert"
)

const replaceNull = "replace.null.with.default"

// nullDefaults makes the connector keep null in keys too, unless it has the name of the Java class, which does not.
func nullDefaults(c connect.Config) connect.Config {
	if c.String("connector.class") == pluginName {
		return connect.KeepNull()
	}
	return nil
}

// nullRule says where a field's default takes the place of null.
//
// Differs from Confluent's sink, which writes the default to every column unless the property forbids it.
type nullRule struct{ inAllFields, inKeys, inNotNull bool }

// newNullRule lets the sink's own property outrank the converter's.
func newNullRule(c connect.Config, t connect.Task) nullRule {
	if c.Has(replaceNull) {
		replaces := c.Bool(replaceNull)
		return nullRule{inAllFields: replaces, inKeys: replaces, inNotNull: replaces}
	}
	runtime, ok := t.(convert.NullRuntime)
	return nullRule{inAllFields: ok && runtime.ReplacesNull(), inKeys: nullDefaults(c) == nil, inNotNull: true}
}

// orDefault returns the field's data, with its default in place of null.
func (f field) orDefault() connect.Data {
	switch {
	case f.Value != nil:
	case f.defaulted.Value != nil:
		return f.defaulted
	case f.Schema != nil:
		f.Value = f.Schema.Default
	}
	return f.Data
}
