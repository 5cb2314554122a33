// SPDX-License-Identifier: Apache-2.0

package task

import (
	"gregor/connect"
	"gregor/internal/service/connect/behaviour"
)

// commonDefaults is connect.Plugin.Defaults for the settings that every connector has.
func commonDefaults(c connect.Config) connect.Config {
	if c.Behaviour() == connect.Behaviour02 {
		return connect.Config{restartAtBadRecord: "true"}
	}
	return nil
}

// Disregarded returns the properties that a connector and its converters run without, because of its version of behaviour.
func (rt *Runtime) Disregarded(properties connect.Config) behaviour.Disregarded {
	c, _ := rt.configure(properties) // Other faults of the configuration do not change the answer.
	return c.disregarded()
}

func (c *configured) disregarded() (all behaviour.Disregarded) {
	all.Include("", c.without)
	for _, name := range []string{"key.converter", "value.converter", "header.converter"} {
		class, settings := c.rt.converterConfig(c.config, name)
		p, _, _ := c.rt.plugin(class)
		_, without := behaviour.Adapt(p, settings)
		all.Include(name+".", without)
	}
	return all
}
