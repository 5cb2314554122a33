// SPDX-License-Identifier: Apache-2.0

package command

import (
	"strings"

	"gregor/internal/client/units"
	"gregor/internal/config"
)

// ParsePairs parses arguments of the form name=value.
func ParsePairs(words []string) (map[string]*string, error) {
	m := map[string]*string{}
	for _, w := range words {
		k, v, ok := strings.Cut(w, "=")
		if !ok {
			return nil, Usagef("%q: expected name=value", w)
		}
		m[k] = &v
	}
	return m, nil
}

// ParseSettings is ParsePairs for the settings of a table, whose times and sizes may have units.
func ParseSettings(table *config.Table, words []string) (map[string]*string, error) {
	settings, err := ParsePairs(words)
	if err != nil {
		return nil, err
	}

	for name, value := range settings {
		*value, err = units.Setting(table, name, *value)
		if err != nil {
			return nil, err
		}
	}
	return settings, nil
}
