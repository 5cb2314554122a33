// SPDX-License-Identifier: Apache-2.0

package sink

import "gregor/connect"

const replaceNull = "replace.null.with.default"

// nullDefaults makes a new connector keep null in keys too, unless it has the name of the Java class, which does not.
func nullDefaults(c connect.Config) connect.Config {
	if c.Behaviour() >= connect.Behaviour04 && c.String("connector.class") == pluginName {
		return connect.KeepNull()
	}
	return nil
}

// nullRule says where a field's default takes the place of null.
//
// Differs from Confluent's sink, which writes the default to every column unless the property forbids it.
type nullRule struct {
	// isSet says that the sink's own property decides, which outranks the converter's.
	isSet, always bool
	inKeys        bool
}

func newNullRule(c connect.Config) nullRule {
	if c.Has(replaceNull) {
		return nullRule{isSet: true, always: c.Bool(replaceNull), inKeys: c.Bool(replaceNull)}
	}
	return nullRule{inKeys: nullDefaults(c) == nil}
}

// forNull returns what stands for null in a field, before its column is known.
func (r nullRule) forNull(s *connect.Schema) any {
	switch {
	case !r.isSet:
		return s.OrDefault(nil)
	case r.always:
		return s.Default
	}
	return nil
}

// orDefault is for a place that cannot hold null.
func orDefault(d connect.Data) connect.Data {
	if d.Value == nil && d.Schema != nil {
		d.Value = d.Schema.Default
	}
	return d
}
