// SPDX-License-Identifier: Apache-2.0

package interop

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func read(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Error(err)
	}
	return string(text)
}

// A test with the tag interop runs only if its folder has a script in .ci/suites.
func TestEveryInteropTestBelongsToASuite(t *testing.T) {
	tagged := regexp.MustCompile(`(?m)^//go:build .*\binterop\b`)
	found := 0
	err := filepath.WalkDir("..", func(file string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() && file != ".." && (strings.HasPrefix(entry.Name(), ".") || entry.Name() == "dist") {
			return fs.SkipDir
		}
		if !strings.HasSuffix(file, "_test.go") || !tagged.MatchString(read(t, file)) {
			return nil
		}
		found++
		suite := filepath.Base(filepath.Dir(file))
		script, err := os.ReadFile(filepath.Join("..", ".ci", "suites", suite))
		if filepath.Dir(file) != filepath.Join("..", "interop", suite) ||
			err != nil || !strings.Contains(string(script), "\ninterop_suite ") {
			t.Errorf("%s is in no suite: want it in interop/NAME, and a script .ci/suites/NAME that calls interop_suite", file)
		}
		return nil
	})
	if err != nil || found == 0 {
		t.Errorf("found %d files with the tag interop, want some: %v", found, err)
	}
}

func TestTheWorkflowRunsEverySuite(t *testing.T) {
	workflow := read(t, filepath.Join("..", ".github", "workflows", "checks.yml"))
	scripts, err := os.ReadDir(filepath.Join("..", ".ci", "suites"))
	if err != nil {
		t.Fatal(err)
	}
	for _, script := range scripts {
		if !regexp.MustCompile(`(?m)^ +- ` + script.Name() + `\r?$`).MatchString(workflow) {
			t.Errorf("the workflow's matrix lacks the suite %s", script.Name())
		}
	}
}
