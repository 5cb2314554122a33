// SPDX-License-Identifier: Apache-2.0

//go:build unix

package install

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/testing/assert"
)

// useMaven replaces the repository by a script named mvn, which finds the jars in $JARS. interop/plugins runs the real one.
func (m *machine) useMaven(script string) {
	programs := m.TempDir()
	assert.NoError(m.T, os.WriteFile(filepath.Join(programs, "mvn"), []byte("#!/bin/sh\n"+script), 0o755))
	m.Setenv("PATH", programs+":"+os.Getenv("PATH"))
	m.Setenv("JARS", filepath.Join(m.Repositories[0].dir, "g"))
	m.Repositories = nil
}

func TestMavenGetsTheCoordinatesOfAPath(t *testing.T) {
	for _, want := range []string{"a.b:c:1.0:jar:", "a:c-1:3.7.1.Final:tar.gz:plugin", "a:c:1-2:jar:linux-x86_64", "a:c:1:tar.gz:"} {
		from, err := parseCoordinates(strings.TrimSuffix(want, ":"))
		assert.NoError(t, err)

		item := itemAt(from.path)
		assert.Equal(t, from.path, strings.Join([]string{item.Group, item.Name, item.Version, item.Type, item.Classifier}, ":"), want)
	}
}

func TestMavenDownloadsWithoutARepository(t *testing.T) {
	m := newMachine(t)
	m.useMaven(`cp "$JARS"/* .
		echo '[INFO] Downloaded from m: https://mirror.example/g/first.pom (1 kB at 2 kB/s)'
		echo '[INFO] Downloaded from m: https://mirror.example/g/first.jar (1.5 MB at 3.0 MB/s)'`)
	var log strings.Builder
	m.Log = &log

	staged := &folder{path: t.TempDir()}
	assert.NoError(t, m.fetchList(t.Context(), "mongodb", staged))
	assert.Equal(t, "staged jars", staged.jars, 2)
	assert.Equal(t, "the log", log.String(), "Fetching mongodb 1.0 (2 jars, 290 B) with Maven\n  first.jar (1.5 MB at 3.0 MB/s)\n")
}

func TestFailuresOfMavenNameTheirCause(t *testing.T) {
	cases := []struct{ name, script, want string }{
		{"wrong sum", `cp "$JARS"/* .; echo >>second.jar`, "g/second.jar from Maven: its checksum is"},
		{"no file", `true`, "g/first.jar from Maven"},
		{"no Java", `echo JAVA_HOME is wrong >&2; exit 1`, "JAVA_HOME is wrong. Run the command again"},
		{"long line", `echo first; head -c 1000000 /dev/zero; exit 1`, ": first. Run"},
		{
			"refusal", `echo '[INFO] a'; echo '[ERROR] 401 from https://u:secret@mirror.example/ -> [Help 1]'; echo '[ERROR] b'; exit 1`,
			": 401 from https://mirror.example/. Run",
		},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			m := newMachine(t)
			m.useMaven(c.script)

			_, err := m.Install(t.Context(), Request{Source: "mongodb"})
			if !strings.Contains(fmt.Sprint(err), c.want) {
				t.Errorf("the error is %v, want one with %q", err, c.want)
			}
			assert.Equal(t, "installed plug-ins", len(m.read().Plugins), 0)
		})
	}
}

func TestAMissingMavenNamesTheFlag(t *testing.T) {
	m := newMachine(t)
	m.Repositories = nil
	t.Setenv("PATH", t.TempDir())

	_, err := m.Install(t.Context(), Request{Source: "mongodb"})
	if !strings.Contains(fmt.Sprint(err), "with --repository, or install Maven") {
		t.Errorf("the error is %v, want one that names the flag", err)
	}
}
