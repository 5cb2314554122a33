// SPDX-License-Identifier: Apache-2.0

package builtin

import (
	"testing"

	"gregor/connect"
	"gregor/internal/service/connect/behaviour"
	"gregor/internal/service/connect/catalog"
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
	if count != 13 {
		t.Errorf("the built-in plugins keep %d settings, want 13", count)
	}
}

// The defaults of a chain also reach its transforms, such as ValueToKey.
func TestOnlyANewConnectorKeepsNullInKeys(t *testing.T) {
	for _, name := range []string{"postgres-cdc", "sql-sink", "elasticsearch-sink"} {
		p := catalog.Select(Plugins(), name)
		for _, b := range []connect.Behaviour{connect.Unversioned, connect.Behaviour03, connect.Behaviour04} {
			c, _ := behaviour.Adapt(p, connect.Config{"connector.class": name}.WithBehaviour(b))
			c, _ = p.Configure(c)
			for property := range connect.KeepNull() {
				if got, want := p.ChainDefaults(c).Has(property), b == connect.Behaviour04; got != want {
					t.Errorf("%s of the version %q sets %s: %t, want %t", name, b, property, got, want)
				}
			}
		}
	}
}
