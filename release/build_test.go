// SPDX-License-Identifier: Apache-2.0

//go:build linux

// Package release has only the tests of the scripts in this folder that need no compiler.
package release

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/testing/assert"
)

// The script runs in a folder of its own, where the tools that it calls only write an empty program.
func TestBuildReplacesOnlyItsOwnFiles(t *testing.T) {
	root := t.TempDir()
	write := func(file, text string) {
		assert.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(root, file)), 0o700))
		assert.NoError(t, os.WriteFile(filepath.Join(root, file), []byte(text), 0o700))
	}
	write("release/build", string(assert.Must(os.ReadFile("build"))))
	for tool, script := range map[string]string{
		"release/version": "echo 9.0.0", "release/targets": "echo darwin/arm64", "release/manual": `mkdir "$1"`,
		"release/compile": `: >"$3"`, "release/notices": "", "tools/go": "", "tools/git": "echo 0",
	} {
		write(tool, "#!/bin/sh\n"+script+"\n")
	}

	const image = "gregor-9.0.0-docker-amd64.tar"
	ofOthers := []string{"module/source/go.mod", "bench-kafka/results.json", image}
	outdated := []string{"gregor-8.0.0-linux-amd64.tar.gz", "gregor-9.0.0-windows-amd64.zip", "gregor_8.0.0_amd64.deb"}
	for _, file := range append(ofOthers, outdated...) {
		write("dist/"+file, "")
	}

	build := exec.Command("bash", filepath.Join(root, "release/build"))
	build.Env = append(os.Environ(), "PATH="+filepath.Join(root, "tools")+":"+os.Getenv("PATH"))
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("release/build: %v\n%s", err, out)
	}

	for _, file := range ofOthers {
		if _, err := os.Stat(filepath.Join(root, "dist", file)); err != nil {
			t.Errorf("dist/%s is gone, want it to stay", file)
		}
	}
	var summed []string
	for line := range strings.Lines(string(assert.Must(os.ReadFile(filepath.Join(root, "dist/SHA256SUMS"))))) {
		summed = append(summed, strings.Fields(line)[1])
	}
	assert.Equal(t, "the files in SHA256SUMS", summed, []string{"gregor-9.0.0-darwin-arm64.tar.gz", image})
}

func TestCompileRefusesAGoWithoutTheFixes(t *testing.T) {
	var toolchain string
	for line := range strings.Lines(string(assert.Must(os.ReadFile("../go.mod")))) {
		if version, found := strings.CutPrefix(line, "toolchain "); found {
			toolchain = strings.TrimSpace(version)
		}
	}

	for version, wantBuilt := range map[string]bool{
		toolchain: true, toolchain + "-X:nodwarf5": true, "go1.100rc1": true, "go1.100.0": true,
		"go1.27.0": false, "go1.27rc2": false, "go1.9.20": false, "devel": false,
	} {
		tools := t.TempDir()
		fakeGo := "#!/bin/sh\ncase $1 in env) echo " + version + ";; build) echo built;; esac\n"
		assert.NoError(t, os.WriteFile(filepath.Join(tools, "go"), []byte(fakeGo), 0o700))

		compile := exec.Command("bash", "compile", "linux", "amd64", filepath.Join(tools, "gregor"))
		compile.Env = append(os.Environ(), "PATH="+tools+":"+os.Getenv("PATH"))
		out, err := compile.CombinedOutput()
		if (err == nil) != wantBuilt || strings.Contains(string(out), "built") != wantBuilt {
			t.Errorf("with %s: got %v and %q, want a build: %t", version, err, out, wantBuilt)
		}
	}
}
