// SPDX-License-Identifier: Apache-2.0

package jvm

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"gregor/internal/testing/assert"
)

func TestVersions(t *testing.T) {
	for output, want := range map[string]string{
		`openjdk version "17.0.15" 2025-04-15`:                              "17.0.15",
		"Picked up JAVA_TOOL_OPTIONS: -Xmx1g\r\njava version \"26-ea\"\r\n": "26-ea",
		`java version "1.8.0_402"`:                                          "error: is Java 8, which is too old",
		`openjdk version "16.0.2"`:                                          "error: Install Java 17 or later",
		"usage":                                                             "error: names no version",
	} {
		java, err := parseVersion("java", output)
		assert.Result(t, output, java.Version, err, want)
	}
}

func TestTheFirstPlaceThatIsNamedDecides(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("the programs are shell scripts")
	}
	home := func(script string) string {
		dir := t.TempDir()
		assert.NoError(t, os.Mkdir(filepath.Join(dir, "bin"), 0o755))
		assert.NoError(t, os.WriteFile(filepath.Join(dir, "bin", "java"), []byte("#!/bin/sh\n"+script), 0o755))
		return dir
	}
	java17, java21 := home(`echo 'openjdk version "17"' >&2`), home(`echo 'openjdk version "21"' >&2`)
	empty := t.TempDir()

	for _, c := range []struct{ home, variable, path, want string }{
		{"", "", java17, "17"},
		{"", java21, java17, "21"},
		{java17, java21, java21, "17"},
		{"", "", empty, "error: no program java on the PATH. Install Java 17"},
		{"", empty, java17, "error: to which JAVA_HOME leads"},
		{home("echo no runtime; exit 1"), "", java17, `error: printed "no runtime"`},
	} {
		t.Setenv("JAVA_HOME", c.variable)
		t.Setenv("PATH", filepath.Join(c.path, "bin"))
		java, err := Find(t.Context(), c.home)
		assert.Result(t, "Java", java.Version, err, c.want)
	}
}
