// SPDX-License-Identifier: Apache-2.0

package config

import "slices"

// assignorClasses has the names of Kafka's built-in assignors by their classes. A setting may use either.
var assignorClasses = map[string]string{
	"org.apache.kafka.coordinator.group.assignor.RangeAssignor":              "range",
	"org.apache.kafka.coordinator.group.assignor.UniformAssignor":            "uniform",
	"org.apache.kafka.coordinator.group.streams.assignor.StickyTaskAssignor": "sticky",
}

// assignorNames replaces the classes of built-in assignors by their names.
func assignorNames(list []string) (names []string) {
	for _, item := range list {
		if name, isClass := assignorClasses[item]; isClass {
			item = name
		}
		if !slices.Contains(names, item) {
			names = append(names, item)
		}
	}
	return names
}

// builtinAssignors allows a list of these assignors, each by its name or by its class.
func builtinAssignors(names ...string) Valid {
	valid := listOf(false, names...)
	byName := valid.ok
	valid.ok = func(v any) bool { return byName(assignorNames(v.([]string))) }
	return valid
}
