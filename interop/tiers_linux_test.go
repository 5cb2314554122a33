// SPDX-License-Identifier: Apache-2.0

package interop

import (
	"go/build"
	"maps"
	"os"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gregor/internal/testing/assert"
)

// This file checks that each test belongs to one of the two tiers: the required checks, or the parts of .ci/slice.

// otherModules has a script or test that runs all tests of a module, and a part of its command. The tests of release/image are a part.
var otherModules = map[string]struct{ file, command string }{
	"bench":                                {".ci/suites/unit", "go test -C bench $(go list -C bench "},
	"internal/service/console/web/build":   {".ci/suites/console", "go test -C internal/service/console/web/build "},
	"interop/containers/testcontainers/go": {"interop/run", "go test -C containers/testcontainers/go "},
}

var (
	testFunction = regexp.MustCompile(`(?m)^func (Test\w*)\(\w+ \*testing\.T\)`)
	shardSuffix  = regexp.MustCompile(`:\d+/\d+$`)
	// skipWithoutVariable matches the beginning of a function's statements that skip a test if a variable is not set.
	skipWithoutVariable = regexp.MustCompile(`os\.Getenv\("(\w+)"\)(?:\s+if \w+|; \w+)? == "" \{\s+\w+\.Skip`)
)

// sourceFiles returns the texts of the files below the root for which wanted is true, by their paths.
func sourceFiles(t *testing.T, wanted func(file string) bool) map[string]string {
	texts := map[string]string{}
	var visit func(folder string)
	visit = func(folder string) {
		for _, entry := range assert.Must(os.ReadDir(path.Join("..", folder))) {
			file := path.Join(folder, entry.Name())
			isHidden := strings.HasPrefix(entry.Name(), ".") && file != ".ci"
			switch {
			case isHidden || slices.Contains([]string{"testdata", "node_modules", "dist", "results", "failures"}, entry.Name()):
			case entry.IsDir():
				visit(file)
			case wanted(file):
				texts[file] = read(t, path.Join("..", file))
			}
		}
	}
	visit(".")
	return texts
}

func isTestFile(file string) bool { return strings.HasSuffix(file, "_test.go") }

func isScript(file string) bool {
	return strings.HasPrefix(file, ".ci/") || file == "interop/run" || file == "test/kubernetes/cluster"
}

// moduleOf returns the folder of a file's module, which is "." for the product.
func moduleOf(file string) string {
	folder := path.Dir(file)
	if _, err := os.Stat(path.Join("..", folder, "go.mod")); err == nil || folder == "." {
		return folder
	}
	return moduleOf(folder)
}

// isRequired reports whether the required checks run all tests of a file.
func isRequired(t *testing.T, file string) bool {
	if module := moduleOf(file); module != "." {
		runner, ok := otherModules[module]
		if !ok || !strings.Contains(read(t, path.Join("..", runner.file)), runner.command) {
			return false
		}
	}
	return assert.Must(build.Default.MatchFile(path.Join("..", path.Dir(file)), path.Base(file)))
}

// testsOutside returns the tests of a file that no part runs. A part is a folder, or a folder and a test.
func testsOutside(parts []string, file, text string) (outside []string) {
	folder := path.Dir(file)
	for _, match := range testFunction.FindAllStringSubmatch(text, -1) {
		if !slices.Contains(parts, folder) && !slices.Contains(parts, folder+":"+match[1]) {
			outside = append(outside, match[1])
		}
	}
	return outside
}

func TestEveryTestBelongsToATier(t *testing.T) {
	sourceFiles(t, isScript) // go test repeats a cached test only if a file has changed that the test itself has read.
	list, err := exec.CommandContext(t.Context(), "../.ci/slice", "-l").Output()
	assert.NoError(t, err)
	var parts []string
	for line := range strings.Lines(string(list)) {
		if suite, part, _ := strings.Cut(strings.TrimSpace(line), " "); suite != "unit" { // Its parts set no build tags.
			parts = append(parts, shardSuffix.ReplaceAllString(part, ""))
		}
	}

	files := sourceFiles(t, isTestFile)
	for _, file := range slices.Sorted(maps.Keys(files)) {
		if outside := testsOutside(parts, file, files[file]); outside != nil && !isRequired(t, file) {
			t.Errorf("nothing runs %v of %s: want them in make test, or in the slice_parts of a suite", outside, file)
		}
	}
}

func TestATestOutsideThePartsIsFound(t *testing.T) {
	const text = "func TestA(t *testing.T) {}\nfunc TestB(t *testing.T) {}\nfunc TestMain(m *testing.M) {}\n"
	assert.Equal(t, "beside a part for one test", testsOutside([]string{"x:TestA", "y"}, "x/a_test.go", text), []string{"TestB"})
	assert.Equal(t, "the number beside a part for the folder", len(testsOutside([]string{"x"}, "x/a_test.go", text)), 0)
	assert.Equal(t, "whether a file with a build tag is required", isRequired(t, "test/model/model_test.go"), false)
	assert.Equal(t, "whether a file of another module is required", isRequired(t, "release/image/archive_test.go"), false)
}

func TestNoTestNeedsAVariableThatNothingSets(t *testing.T) {
	scripts := strings.Join(slices.Collect(maps.Values(sourceFiles(t, isScript))), "\n")
	found := 0
	for file, text := range sourceFiles(t, isTestFile) {
		for _, match := range skipWithoutVariable.FindAllStringSubmatch(text, -1) {
			found++
			if !regexp.MustCompile(`\b` + match[1] + `=`).MatchString(scripts) {
				t.Errorf("%s skips a test without %s, which no suite sets", file, match[1])
			}
		}
	}
	if found == 0 {
		t.Error("found no test that needs a variable, want some")
	}
}
