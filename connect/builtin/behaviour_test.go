// SPDX-License-Identifier: Apache-2.0

package builtin

import (
	"testing"

	"gregor/connect"
	"gregor/internal/base/release"
	"gregor/internal/service/connect/behaviour"
	"gregor/internal/service/connect/catalog"
	"gregor/internal/service/connect/convert/values"
)

// The table of package behaviour names settings as text, so a renamed one would silently lose its effect.
func TestEachKeptSettingExistsAndChangesADefault(t *testing.T) {
	count := 0
	for _, p := range Plugins() {
		given := connect.Config{"connector.class": p.Name, "publication.autocreate.mode": "filtered", "partitioner.class": "Hourly"}
		today, _ := p.Configure(given)
		kept, _ := behaviour.Adapt(p, given)
		for name, value := range kept {
			if given.Has(name) || name == values.ExactSetting {
				continue
			}
			count++
			if s, ok := settingOf(p, name); !ok || s.Name != name || today.String(name) == value {
				t.Errorf("%s keeps %s=%s, want one of its settings with another default than %q", p.Name, name, value, today[name])
			}
		}
	}
	if count < 16 {
		t.Errorf("the built-in plugins keep %d settings, want at least 16", count)
	}
}

func TestOnlyANewConnectorUnderItsOwnNameHasExactValues(t *testing.T) {
	for _, p := range Plugins() {
		names := []string{p.Name}
		for _, class := range p.Classes {
			names = append(names, class.Connector)
		}
		topic, _ := settingOf(p, "topic")
		sharesCollectorsTopic := topic.Default == "metrics"
		for _, name := range names {
			for _, version := range []string{"", "0.3", "0.4", "0.11", "0.12"} {
				given := connect.Config{"connector.class": name, connect.BehaviourProperty: version}
				c, _ := behaviour.Adapt(p, given)
				if got, want := values.IsExact(c), name == p.Name && version == "0.12" && !sharesCollectorsTopic; got != want {
					t.Errorf("%s of the version %q has exact values: %t, want %t", name, version, got, want)
				}
				c, _ = behaviour.Adapt(p, given.With(values.ExactSetting, "true"))
				if !values.IsExact(c) {
					t.Errorf("%s of the version %q ignores %s=true", name, version, values.ExactSetting)
				}
			}
		}
	}
}

// The defaults of a chain also reach its transforms, such as ValueToKey.
func TestOnlyANewConnectorKeepsNullInKeys(t *testing.T) {
	for _, name := range []string{"postgres-cdc", "sql-sink", "elasticsearch-sink"} {
		p := catalog.Select(Plugins(), name)
		for _, b := range []connect.Behaviour{connect.Unversioned, release.Behaviour03, release.Behaviour04} {
			c, _ := behaviour.Adapt(p, connect.Config{"connector.class": name}.WithBehaviour(b))
			c, _ = p.Configure(c)
			for property := range connect.KeepNull() {
				if got, want := p.ChainDefaults(c).Has(property), b == release.Behaviour04; got != want {
					t.Errorf("%s of the version %q sets %s: %t, want %t", name, b, property, got, want)
				}
			}
		}
	}
}
