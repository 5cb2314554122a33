// SPDX-License-Identifier: Apache-2.0

package builtin

import (
	"testing"

	"gregor/connect"
	"gregor/internal/service/connect/behaviour"
)

// The table of package behaviour names settings as text, so a renamed one would silently lose its effect.
func TestEachKeptSettingExistsAndChangesADefault(t *testing.T) {
	count := 0
	for _, p := range Plugins() {
		given := connect.Config{"connector.class": p.Name, "publication.autocreate.mode": "filtered"}
		today, _ := p.Configure(given)
		kept, _ := behaviour.Adapt(p, given)
		for name, value := range kept {
			if given.Has(name) {
				continue
			}
			count++
			if s, ok := settingOf(p, name); !ok || s.Name != name || today.String(name) == value {
				t.Errorf("%s keeps %s=%s, want one of its settings with another default than %q", p.Name, name, value, today[name])
			}
		}
	}
	if count != 10 {
		t.Errorf("the built-in plugins keep %d settings, want 10", count)
	}
}
