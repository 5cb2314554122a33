// SPDX-License-Identifier: Apache-2.0

package task

import (
	"path/filepath"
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
		"name": "n", "connector.class": "s", "topics": "t", connect.BehaviourProperty: "0.2", "transforms": "a,b",
		"transforms.a.type": "ReplaceField$Value", "transforms.b.type": "ReplaceField$Value", "transforms.b." + replace: "true",
	})
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{
		"value.converter." + replace: "false", "key.converter." + replace: "", "value.converter.ignore.default.for.nullables": "",
		"transforms.a." + replace: "false", "transforms.b." + replace: "true", "own": "0.2", restartAtBadRecord: "true",
	} {
		if got := c.config[name]; got != want {
			t.Errorf("%s=%s, want %q", name, got, want)
		}
	}
}

func TestAFileThatOnly02AcceptsNeedsOffsets(t *testing.T) {
	rt, err := NewRuntime(Options{
		Standalone: true, Worker: connect.Config{"offset.storage.file.filename": filepath.Join(t.TempDir(), "offsets")},
		Plugins: []connect.Plugin{{
			Name: "syslog-source", Source: func() connect.Source { return nil },
			Settings: []connect.Setting{{Name: "topic.prefix", OneOf: []string{"accepted"}}},
		}},
	})
	assert.NoError(t, err)
	defer rt.Close()

	plain := connect.Config{"name": "old", "connector.class": "syslog-source"}
	position := connect.Position{Partition: map[string]any{"p": "a"}, Offset: map[string]any{"o": "b"}}
	assert.NoError(t, rt.AlterOffsets(t.Context(), "old", plain, []connect.Position{position}))

	refused := plain.With("topic.prefix", "refused")
	for _, c := range []struct {
		file connect.Config
		want connect.Behaviour
	}{
		{plain, connect.Unversioned},
		{refused, connect.Behaviour02},
		{refused.With("name", "new"), connect.Unversioned},
		{refused.WithBehaviour(connect.Behaviour04), connect.Behaviour04},
	} {
		if got, err := rt.BehaviourOfFile(t.Context(), c.file); got != c.want || err != nil {
			t.Errorf("%v: %q (%v), want %q", c.file, got, err, c.want)
		}
	}
}
