// SPDX-License-Identifier: Apache-2.0

package task

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"gregor/connect"
	"gregor/internal/testing/assert"
)

func TestATaskReachesOnlyItsOwnSpool(t *testing.T) {
	root := t.TempDir()
	rt := assert.Must(NewRuntime(Options{
		Plugins: []connect.Plugin{{Name: "s", Sink: func() connect.Sink { return nil }}},
		Worker:  connect.Config{"gregor.connect.spool.dir": root},
	}))
	spec := Spec{Connector: "a", Config: connect.Config{"name": "a", "connector.class": "s", "topics": "t"}}

	var dirs []string
	var accesses []connect.Access
	for range 2 {
		_ = rt.newHandle(spec, rt.options.Log).runAttempt(func(a *attempt) error {
			t.Cleanup(a.removeSpool)
			dirs, accesses = append(dirs, assert.Must(a.SpoolDir())), append(accesses, connect.AccessFrom(a.ctx))
			return nil
		})
	}
	assert.Equal(t, "attempts", len(dirs), 2)

	link := filepath.Join(root, "link")
	if err := os.Symlink(dirs[1], link); err != nil {
		link = dirs[1] // Windows may refuse links.
	}
	for path, want := range map[string]bool{dirs[0]: true, root: true, dirs[1]: false, link: false} {
		err := accesses[0].CheckWrite(filepath.Join(path, "file"))
		if (err == nil) != want || (err != nil && !errors.Is(err, connect.ErrNotAllowed)) {
			t.Errorf("a file in %s: %v, want allowed %v", path, err, want)
		}
	}
}
