// SPDX-License-Identifier: Apache-2.0

package secret

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"gregor/connect"
)

// Shown returns a configuration for somebody who must not see its secrets. References stay unresolved.
func Shown(c connect.Config, settings []connect.Setting) map[string]string {
	declared := index(settings)
	inValues := replacer(certainMasks(c, declared))

	shown := make(map[string]string, len(c))
	for name, value := range c {
		shown[name] = hidden
		if declared.kindOf(name, value) == plain {
			shown[name] = inValues.Replace(value)
		}
	}
	return shown
}

// ShownOfTask is Shown for the configuration of a task. The properties that its connector has added or changed may be copies
// of secrets under any name, and pass through hide.
func ShownOfTask(task, connector connect.Config, settings []connect.Setting, hide func(string) string) map[string]string {
	declared, shown := index(settings), Shown(task, settings)
	for name, value := range task {
		original, given := connector[name]
		if given && value == original {
			continue
		}

		if k := declared.kindOf(name, value); !given && (k == unread || k == freeForm) {
			shown[name] = Shown(connect.Config{name: value}, []connect.Setting{{Name: name}})[name]
		}
		shown[name] = hide(shown[name])
	}
	return shown
}

// HasHidden reports whether KeepStored may need the stored configuration.
func HasHidden(sent connect.Config) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(sent)), func(value string) bool { return strings.Contains(value, hidden) })
}

// KeepStored returns the configuration that was sent, with the stored value wherever it has what Shown gave for that value.
// It refuses a value that was edited around its hidden part. Elsewhere "[hidden]" is ordinary text.
func KeepStored(sent, stored connect.Config, settings []connect.Setting) (connect.Config, error) {
	var shown map[string]string
	kept := maps.Clone(sent)
	for _, name := range slices.Sorted(maps.Keys(sent)) {
		value := sent[name]
		if !strings.Contains(value, hidden) || value == stored[name] {
			continue
		}

		if shown == nil {
			shown = Shown(stored, settings)
		}
		switch {
		case shown[name] == stored[name]:
		case value == shown[name], strings.TrimSpace(value) == hidden:
			kept[name] = stored[name]
		default:
			return nil, fmt.Errorf("%.200s: give the secret in place of %s, or send the value back unchanged", name, hidden)
		}
	}
	return kept, nil
}
