// SPDX-License-Identifier: Apache-2.0

package sink

import "gregor/connect"

const replaceNull = "replace.null.with.default"

// nullDefaults makes a new connector keep NULL, unless it has the name of the Java class, which does not.
func nullDefaults(c connect.Config) connect.Config {
	if c.Behaviour() >= connect.Behaviour04 && c.String("connector.class") == pluginName {
		return connect.KeepNull()
	}
	return nil
}

// keepsNull reports whether the connector's own properties show that neither it nor its converter replaces null.
func keepsNull(c connect.Config) bool {
	converter := c.Prefixed("value.converter.")
	converterKeeps := (converter.Has(replaceNull) && !converter.Bool(replaceNull)) || converter.Bool("ignore.default.for.nullables")
	return converterKeeps && !c.Bool(replaceNull)
}

// warnOfDefaults reports, once, a field whose null would be written as its default. The converter may have replaced it already.
func (t *task) warnOfDefaults(c *change) {
	if !t.watchesDefaults {
		return
	}

	for _, f := range c.values {
		if f.Schema != nil && f.Schema.Optional && f.Schema.Default != nil {
			t.watchesDefaults = false
			t.Task.Log().Warn("null is written as the field's default, unless "+replaceNull+" and value.converter."+replaceNull+
				" are false (with a schema registry: value.converter.ignore.default.for.nullables=true)", "table", c.table, "field", f.name)
			return
		}
	}
}
