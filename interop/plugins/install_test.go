// SPDX-License-Identifier: Apache-2.0

//go:build interop

package plugins

import (
	"archive/zip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/testing/assert"
	"gregor/interop/fixture"
)

func TestPluginsThatDoNotLoadAreRefused(t *testing.T) {
	t.Parallel()
	dir, classes := installed(t, "avro"), t.TempDir()
	before := gregor(t, "connect", "plugins", "--installed", "--dir", dir)
	output, err := exec.Command("javac", "-J-XX:TieredStopAtLevel=1", "-proc:none", "-cp", filepath.Join(dir, "worker", "*"),
		"-d", classes, "testdata/Broken.java").CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, output)
	}

	for class, want := range map[string]string{
		"Throws":     "no licence key). Try another version",
		"Incomplete": "Broken$Library). Dependencies are not resolved",
		"Greedy":     "OutOfMemoryError",
		"Exits":      "loading its classes ended Java (exit status 0)",
		"Future":     "It needs a newer Java",
		"Library":    "it has no connector",
	} {
		name := "Broken$" + class + ".class"
		code := assert.Must(os.ReadFile(filepath.Join(classes, name)))
		if class == "Future" {
			code[7] = 200 // This is the version of the class file.
		}

		jar := assert.Must(os.Create(filepath.Join(classes, class+".jar")))
		archive := zip.NewWriter(jar)
		assert.Must(assert.Must(archive.Create(name)).Write(code))
		fixture.Check(t, archive.Close())
		fixture.Check(t, jar.Close())

		if output, err := attempt(t, "connect", "install", "--dir", dir, jar.Name()); err == nil || !strings.Contains(output, want) {
			t.Errorf("%s: %v, want a refusal with %q:\n%s", class, err, want, output)
		}
	}
	assert.Equal(t, "the installed plug-ins", gregor(t, "connect", "plugins", "--installed", "--dir", dir), before)
}
