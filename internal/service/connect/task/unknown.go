// SPDX-License-Identifier: Apache-2.0

package task

import (
	"maps"
	"slices"
	"strings"

	"gregor/connect"
	"gregor/internal/client"
	"gregor/internal/config"
	"gregor/internal/service/connect/owner"
	"gregor/internal/service/connect/transform"
)

// This file finds the properties that have no effect, so that none is ignored silently.

// allSettings adds the settings of the converters, transforms and predicates in use to those of the connector.
func (c *configured) allSettings() []connect.Setting {
	all := slices.Clone(c.settings)
	_ = recovered(func() error { // Validation and the task report a plugin's panic.
		chain, _ := transform.Validate(c.config, c.rt.options.Plugins...)
		all = append(all, chain...)
		return nil
	})
	for _, s := range slices.Clone(all) {
		if prefix, isClass := strings.CutSuffix(s.Name, ".type"); isClass && s.Type == connect.SettingClass {
			all = append(all, connect.Setting{Name: prefix + ".plugin.version", Ignored: true})
		}
	}
	all = append(all, connect.Setting{Name: "connector.plugin.version", Ignored: true}, connect.Setting{Name: owner.Property})
	if c.createsTopics() { // The brokers check the settings of topics.
		for _, group := range append(c.config.List(creationPrefix+"groups"), "default") {
			all = append(all, connect.Setting{Name: creationPrefix + group + ".*"})
		}
	}
	return append(all, c.rt.converterSettings(c.config)...)
}

// converterSettings returns those of a configuration's converters, under their full names.
func (rt *Runtime) converterSettings(c connect.Config) (all []connect.Setting) {
	for _, name := range []string{"key.converter", "value.converter", "header.converter"} {
		class, _ := rt.converterConfig(c, name)
		p, _, _ := rt.plugin(class)
		ofEveryClass := []connect.Setting{{Name: "plugin.version", Ignored: true}, {Name: "converter.type", Ignored: true}}
		for _, s := range slices.Concat(p.Settings, ofEveryClass) {
			s.Name = name + "." + s.Name
			all = append(all, s)
		}
	}
	return all
}

// findSetting prefers a setting of that very name to one that stands for a prefix.
func findSetting(settings []connect.Setting, name string) (connect.Setting, bool) {
	i := slices.IndexFunc(settings, func(s connect.Setting) bool { return s.Name == name })
	if i < 0 {
		i = slices.IndexFunc(settings, func(s connect.Setting) bool { return standsFor(s.Name, name) })
	}
	if i < 0 {
		return connect.Setting{}, false
	}
	return settings[i], true
}

// standsFor tells whether a name that ends in * covers a property. One that ends in ssl.* covers those of Kafka's clients.
func standsFor(pattern, name string) bool {
	if prefix, isTLS := strings.CutSuffix(pattern, "ssl.*"); isTLS {
		rest, ok := strings.CutPrefix(name, prefix)
		return ok && strings.HasPrefix(rest, "ssl.") && client.IsProperty(rest)
	}
	prefix, isPattern := strings.CutSuffix(pattern, "*")
	return isPattern && strings.HasPrefix(name, prefix)
}

func (c *configured) unknownProperties(settings []connect.Setting) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(c.raw)), func(name string) bool {
		_, known := findSetting(settings, name)
		role, property, _ := strings.Cut(name, ".override.")
		return known || (slices.Contains([]string{roleProducer, roleConsumer, roleAdmin}, role) && client.IsProperty(property))
	})
}

func (a *attempt) warnAboutSettings() {
	settings := a.allSettings()
	var known []string
	for _, s := range settings {
		known = append(known, s.Name)
	}
	for _, name := range a.unknownProperties(settings) {
		if near := config.Nearest(name, known); near != "" {
			a.log.Warn("unknown property", "property", name, "did_you_mean", near)
		} else {
			a.log.Warn("unknown property", "property", name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(a.raw)) {
		if s, _ := findSetting(settings, name); s.Ignored {
			a.log.Warn("property has no effect here", "property", name)
		}
		if hasAnyPrefix(a.config.String(name), "${env:", "${file:", "${directory:") {
			a.log.Warn("property refers to a provider that the worker's config.providers does not list", "property", name)
		}
	}
	for _, name := range a.disregarded() {
		a.log.Warn("property has no effect, and a new connector would be refused for it", "property", name)
	}
	for _, name := range a.rt.unknownInheritedProperties(a.config, settings) {
		a.log.Warn("unknown property of the worker", "property", name)
	}
	if a.config.Has(deadLetterTopic) && !a.tolerant() {
		a.log.Warn("the dead-letter topic is used only with errors.tolerance=all")
	}
	if a.rt.options.legacy {
		a.log.Warn("the connector may read the server's secrets, because " + legacyConnectors + " lists it")
	}
}

// unknownInheritedProperties returns those of the worker's converters, as far as a configuration uses these.
func (rt *Runtime) unknownInheritedProperties(c connect.Config, settings []connect.Setting) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(rt.worker)), func(name string) bool {
		part, _, _ := strings.Cut(name, ".converter.")
		_, known := findSetting(settings, name)
		return known || !slices.Contains([]string{"key", "value", "header"}, part) || c.Has(part+".converter")
	})
}
