// SPDX-License-Identifier: Apache-2.0

package task

import (
	"testing"

	"gregor/connect"
	"gregor/internal/testing/assert"
)

func TestDefaultsOfConvertersAndTransforms(t *testing.T) {
	const replace = "replace.null.with.default"
	rt, err := NewRuntime(Options{
		Worker: connect.Config{"key.converter." + replace: "true"},
		Plugins: []connect.Plugin{{
			Name: "s", Sink: func() connect.Sink { return nil },
			Settings:      []connect.Setting{{Name: "own", Default: "old"}},
			Defaults:      func(c connect.Config) connect.Config { return connect.Config{"own": c.Behaviour().String()} },
			ChainDefaults: func(connect.Config) connect.Config { return connect.KeepNull() },
		}},
	})
	if err != nil {
		t.Fatal(err)
	}

	c, err := rt.configure(connect.Config{
		"name": "n", "connector.class": "s", "topics": "t", connect.BehaviourProperty: "0.3", "transforms": "a,b",
		"transforms.a.type": "ReplaceField$Value", "transforms.b.type": "ReplaceField$Value", "transforms.b." + replace: "true",
	})
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{
		"value.converter." + replace: "false", "key.converter." + replace: "", "value.converter.ignore.default.for.nullables": "",
		"transforms.a." + replace: "false", "transforms.b." + replace: "true", "own": "0.3",
	} {
		if got := c.config[name]; got != want {
			t.Errorf("%s=%s, want %q", name, got, want)
		}
	}
}

func TestAStoredConnectorKeepsNullInValuesAndItsKeysAsTheyWere(t *testing.T) {
	const replace = ".converter.replace.null.with.default"
	rt := assert.Must(NewRuntime(Options{Plugins: []connect.Plugin{{
		Name: "postgres-cdc", Source: func() connect.Source { return nil },
		ChainDefaults: func(connect.Config) connect.Config { return connect.KeepNull() },
	}}}))

	forKeys := map[connect.Behaviour]string{connect.Unversioned: "", connect.Behaviour03: "", connect.Behaviour04: "false"}
	for b, wantForKeys := range forKeys {
		c := assert.Must(rt.configure(connect.Config{"name": "n", "connector.class": "postgres-cdc"}.WithBehaviour(b)))
		assert.Equal(t, "the setting for keys under "+b.String(), c.config["key"+replace], wantForKeys)
		assert.Equal(t, "the setting for values under "+b.String(), c.config["value"+replace], "false")
	}
}
