// SPDX-License-Identifier: Apache-2.0

package cgroup

import (
	"os"
	"path/filepath"
	"testing"
)

func TestKillsInBothVersions(t *testing.T) {
	for file, text := range map[string]string{
		"memory.oom_control": "oom_kill_disable 0\nunder_oom 0\noom_kill 2\n",
		"memory.events":      "max 9\noom 5\noom_kill 2\noom_group_kill 0\n",
	} {
		g := &Group{dir: t.TempDir()}
		if err := os.WriteFile(filepath.Join(g.dir, file), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := g.Kills(); got != 2 {
			t.Errorf("%s: got %d kills, want 2", file, got)
		}
	}
}

func TestPlainDirectoryTakesNoLimit(t *testing.T) {
	g := &Group{dir: t.TempDir()}
	if err := g.write("memory.max", "1"); err == nil {
		t.Error("a directory that is no cgroup has accepted a limit")
	}
}
