// SPDX-License-Identifier: Apache-2.0

package task

import (
	"maps"
	"slices"

	"gregor/connect"
	"gregor/internal/service/connect/transform"
)

// applyChainDefaults adds the connector's defaults for its converters and transforms to its configuration.
func (c *configured) applyChainDefaults() {
	if c.plugin.ChainDefaults == nil {
		return
	}
	defaults := c.plugin.ChainDefaults(maps.Clone(c.config))
	if len(defaults) == 0 {
		return
	}

	declared, _ := transform.Validate(c.config, c.rt.options.Plugins...)
	declared = append(declared, c.rt.converterSettings(c.config)...)
	apply := func(prefix string, given connect.Config) {
		for name, value := range defaults {
			known := slices.ContainsFunc(declared, func(s connect.Setting) bool { return s.Name == prefix+name })
			if known && !given.Has(name) {
				c.config[prefix+name] = value
			}
		}
	}

	for _, name := range []string{"key.converter", "value.converter", "header.converter"} {
		_, given := c.rt.converterConfig(c.config, name)
		apply(name+".", given)
	}
	for _, alias := range c.config.List("transforms") {
		prefix := "transforms." + alias + "."
		apply(prefix, c.config.Prefixed(prefix))
	}
}
