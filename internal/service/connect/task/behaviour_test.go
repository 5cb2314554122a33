// SPDX-License-Identifier: Apache-2.0

package task

import (
	"testing"

	"gregor/connect"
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
