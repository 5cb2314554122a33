// SPDX-License-Identifier: Apache-2.0

package interop

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gregor/internal/testing/assert"
)

// A test that .ci/changed-tests overlooks is neither repeated nor checked for races, and no check fails.
func TestChangedTestsAreSelected(t *testing.T) {
	for _, program := range []string{"bash", "git"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skip(err)
		}
	}
	script, root := read(t, "../.ci/changed-tests"), t.TempDir()
	shell := func(commands string, args ...string) (string, error) {
		cmd := exec.Command("bash", append([]string{"-ec", commands, "bash"}, args...)...)
		cmd.Dir = root
		cmd.Env = slices.DeleteFunc(cmd.Environ(), func(v string) bool { return strings.HasPrefix(v, "GIT_") })
		cmd.Env = append(cmd.Env, "GIT_CONFIG_GLOBAL=/dev/null", "GOWORK=off")
		out, err := cmd.Output()
		return string(out), err
	}
	write := func(file string, lines ...string) {
		assert.NoError(t, os.MkdirAll(filepath.Join(root, filepath.Dir(file)), 0o755))
		assert.NoError(t, os.WriteFile(filepath.Join(root, file), []byte(strings.Join(lines, "\n")+"\n"), 0o644))
	}

	write("go.mod", "module gregor", "go 1.27")
	write("a/same_test.go", "package a", "func TestOtherFile() {}")
	write("a/edited_test.go", "package a", "func TestEdited() {", "\tf(`", "}`)", "\tg()", "}", "func TestSame() {", "}")
	write("b/deleted_test.go", "package b", "func TestDeleted() {}")
	_, err := shell("git init; git add .; git -c user.name=test -c user.email=test@example.org commit -m base; rm -r b")
	assert.NoError(t, err)
	got, err := shell(script, "files", "HEAD")
	assert.NoError(t, err)
	assert.Equal(t, "the tests after a deletion", got, "")

	write("a/edited_test.go", "package a", "func TestEdited() {", "\tf(`", "}`)", "}", "func TestSame() {", "}",
		"// A comment.", "func TestNew() {}")
	write("a/tagged_test.go", "//go:build interop", "", "package a", "func TestTagged() {}")
	write("c/d/new_test.go", "package d_test", "func TestMain(m *testing.M) {}", "func FuzzNew() {}", "func Example() {}")
	write("e/helper_test.go", "package e", "func helper() {}")
	for scope, want := range map[string]string{
		"files":     "./a ^(TestEdited|TestNew|TestSame)$\n./c/d ^(Example|FuzzNew)$\n",
		"functions": "./a ^(TestEdited|TestNew)$\n./c/d ^(Example|FuzzNew)$\n",
	} {
		got, err := shell(script, scope, "HEAD")
		assert.NoError(t, err)
		assert.Equal(t, "the tests of changed "+scope, got, want)
	}

	if _, err := shell(script, "files", "unknown"); err == nil {
		t.Error("an unknown commit is accepted, want an error")
	}
}
