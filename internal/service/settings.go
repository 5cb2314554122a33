// SPDX-License-Identifier: Apache-2.0

package service

import "strings"

// Settings are what the operator has written for a service, unchecked. Properties.Read checks them and
// adds the defaults. An empty value counts as unset.
type Settings map[string]string

// Text returns a value without the spaces around it.
func (s Settings) Text(name string) string { return strings.TrimSpace(s[name]) }

// List returns a value that is separated by commas.
func (s Settings) List(name string) []string { return splitList(s[name]) }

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
