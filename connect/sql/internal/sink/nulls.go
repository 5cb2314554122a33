// SPDX-License-Identifier: Apache-2.0

package sink

import (
	"gregor/connect"
	"gregor/connect/internal/remote"
	"gregor/internal/service/connect/convert"
)

const replaceNull = "replace.null.with.default"

// nullDefaults returns nil unless the connector keeps null in keys too.
func nullDefaults(c connect.Config) connect.Config {
	if remote.KeepsNullInKeys(pluginName, c) {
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
