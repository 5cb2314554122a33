// SPDX-License-Identifier: Apache-2.0

package connectors

import (
	"slices"
	"testing"

	"gregor/internal/service/connect/plugindir"
	"gregor/internal/testing/assert"
)

func TestTheClassThatAConnectorWouldLose(t *testing.T) {
	before := plugindir.Directory{Plugins: []plugindir.Plugin{
		{Name: "source", Classes: []plugindir.Class{{Name: "a.ShopConnector", Type: "source"}}},
		{Name: "mask", Classes: []plugindir.Class{{Name: "b.Mask", Type: "transformation"}}},
		{Name: "avro", Classes: []plugindir.Class{{Name: plugindir.AvroConverter, Type: "converter"}}},
	}}
	for _, c := range []struct{ removed, class, property, value, want string }{
		{"source", "ShopConnector", "topic", "t", "ShopConnector"},
		{"mask", "a.ShopConnector", "transforms.m.type", " b.Mask ", "b.Mask"},
		{"mask", "a.ShopConnector", "topic", "b.Mask", ""},
		{"avro", "a.ShopConnector", "value.converter", "io.confluent.connect.avro.AvroConverter", plugindir.AvroConverter},
		{"avro", "sql-sink", "value.converter", "avro", ""},
	} {
		left := slices.DeleteFunc(slices.Clone(before.Plugins), func(p plugindir.Plugin) bool { return p.Name == c.removed })
		config := map[string]string{"connector.class": c.class, c.property: c.value}
		assert.Equal(t, c.class+" without "+c.removed, lostClass(config, before, plugindir.Directory{Plugins: left}), c.want)
	}
}
