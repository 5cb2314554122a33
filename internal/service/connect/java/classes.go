// SPDX-License-Identifier: Apache-2.0

package java

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"gregor/connect"
	"gregor/internal/service/connect/plugindir"
	"gregor/internal/service/connect/store"
)

// pluginsOf returns the plug-ins as a report lists them. Kafka's worker is the first.
func pluginsOf(d plugindir.Directory) []store.JavaPlugin {
	if len(d.Plugins) == 0 {
		return nil
	}

	all := []store.JavaPlugin{{Name: plugindir.WorkerFolder, Sum: d.Worker.Sum}}
	for _, p := range d.Plugins {
		plugin := store.JavaPlugin{Name: p.Name, Sum: p.Sum}
		for _, c := range p.Classes {
			if c.IsConnector() || slices.Contains([]string{"converter", "header_converter", "transformation", "predicate"}, c.Type) {
				plugin.Classes = append(plugin.Classes, store.JavaClass{Class: c.Name, Type: c.Type, Version: c.Version})
			}
		}
		all = append(all, plugin)
	}
	return all
}

type classes []store.JavaClass

func classesOf(plugins []store.JavaPlugin) (all classes) {
	for _, p := range plugins {
		all = append(all, p.Classes...)
	}
	return all
}

// find takes a class or an alias.
func (all classes) find(name string) (store.JavaClass, bool) {
	for _, c := range all {
		if (plugindir.Class{Name: c.Class, Type: c.Type}).Matches(name) {
			return c, true
		}
	}
	return store.JavaClass{}, false
}

func (all classes) has(name string) bool {
	_, found := all.find(name)
	return found
}

// namedClasses returns the classes of a configuration, by the prefix of their properties.
func namedClasses(c connect.Config) map[string]string {
	named := map[string]string{"": c.String("connector.class")}
	for _, converter := range converters {
		named[converter+"."] = c.String(converter)
	}
	for _, kind := range []string{"transforms", "predicates"} {
		for _, alias := range c.List(kind) {
			named[kind+"."+alias+"."] = c.String(kind + "." + alias + ".type")
		}
	}
	maps.DeleteFunc(named, func(_, class string) bool { return class == "" })
	return named
}

// neededBy returns the full names of those classes that a configuration uses.
func (all classes) neededBy(c connect.Config) (needs []string) {
	for _, name := range namedClasses(c) {
		if class, found := all.find(name); found {
			needs = append(needs, class.Class)
		}
	}
	return union(needs)
}

func installCommand(class string) string {
	if short, known := plugindir.ShortNameOf(class); known {
		return "gregor connect install " + short
	}
	return "gregor connect install with the plug-in's archive or Maven coordinates"
}

// translateConverters replaces the names of built-in converters by Java classes that write the same records.
func (r *Runtime) translateConverters(c connect.Config, installed classes) error {
	for _, name := range converters {
		class := c.String(name)
		if class == "" || hasAnyPrefix(class, "org.apache.kafka.", "${") {
			continue
		}

		if builtIn, found := r.herder.Runtime.Find(class); found {
			class = builtIn.Class
		}
		if class == "avro" || (class == "io.confluent.connect.avro.AvroConverter" && !installed.has(class)) {
			class = plugindir.AvroConverter
		}
		if !installed.has(class) && !strings.HasPrefix(class, "org.apache.kafka.") {
			return fmt.Errorf("%s: a Java connector needs a Java converter, and %s is not installed. Run %s", name, class, installCommand(class))
		}
		c[name] = class
	}

	// Differs from Kafka, whose converter writes the default of a column in place of its NULL.
	if c.String("value.converter") == jsonConverter {
		defaults{config: c}.add("value.converter.replace.null.with.default", "false")
	}
	return nil
}

func union(lists ...[]string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(lists...))))
}
