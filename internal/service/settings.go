// SPDX-License-Identifier: Apache-2.0

package service

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/config"
)

// Settings are what the operator has written for a service, unchecked. Properties.Read checks them and
// adds the defaults. An empty value counts as unset.
type Settings map[string]string

// Text returns a value without the spaces around it.
func (s Settings) Text(name string) string { return strings.TrimSpace(s[name]) }

// List returns a value that is separated by commas.
func (s Settings) List(name string) []string { return splitList(s[name]) }

// Int returns a number of at least least.
func (s Settings) Int(name string, byDefault, least int) (int, error) {
	if s.Text(name) == "" {
		return byDefault, nil
	}
	n, err := strconv.ParseInt(s.Text(name), 10, 32)
	if err != nil || int(n) < least {
		return byDefault, fmt.Errorf("%s=%s: expected a whole number from %d to 2147483647", name, s[name], least)
	}
	return int(n), nil
}

// Choice returns one of choices, which are in lower case. The first is the default.
func (s Settings) Choice(name string, choices ...string) (string, error) {
	switch value := strings.ToLower(s.Text(name)); {
	case value == "":
		return choices[0], nil
	case slices.Contains(choices, value):
		return value, nil
	}
	return choices[0], fmt.Errorf("%s=%s: expected one of %s", name, s[name], strings.Join(choices, ", "))
}

// Below returns the settings that begin with prefix, without it.
func (s Settings) Below(prefix string) Settings {
	below := Settings{}
	for name, value := range s {
		if rest, ok := strings.CutPrefix(name, prefix); ok {
			below[rest] = value
		}
	}
	return below
}

// WarnUnknown logs the settings that are not in known and that other does not accept.
func (e *Env) WarnUnknown(known []string, other func(name string) bool) {
	for _, name := range slices.Sorted(maps.Keys(e.Settings)) {
		if slices.Contains(known, name) || other(name) {
			continue
		}
		warning := e.SettingName(name) + " is not known and is ignored"
		if near := config.Nearest(name, known); near != "" {
			warning += "; did you mean " + e.SettingName(near) + "?"
		}
		e.Log.Warn("configuration", "warning", warning)
	}
}
