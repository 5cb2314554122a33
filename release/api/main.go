// SPDX-License-Identifier: Apache-2.0

// Command api lists the public Go API of the module in a directory, one feature on each line. A
// program that compiles against one listing compiles against every listing that has all its lines.
// testdata has the listing of the last release, and the test of this package compares it with the
// working tree. A deliberate removal deletes its lines there, and gets an upgrade step in the
// changelog. After a release, replace the listing:
//
//	go run ./release/api DIRECTORY > release/api/testdata/COMMIT.txt
package main

import (
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"log"
	"os"
	"os/exec"
	"slices"
	"strings"
)

// publicRoots are the directories whose packages other programs may import.
var publicRoots = []string{"broker", "connect", "keys", "streams"}

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: api DIRECTORY")
	}
	packages, err := loadPublic(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(strings.Join(list(packages), "\n"))
}

// loadPublic compiles the public packages of the module in dir, and returns their types.
func loadPublic(dir string) ([]*types.Package, error) {
	args := []string{"list", "-export", "-deps", "-f", "{{if .GoFiles}}{{.ImportPath}}\t{{.Export}}{{end}}"}
	for _, root := range publicRoots {
		args = append(args, "gregor/"+root+"...")
	}
	cmd := exec.Command("go", args...)
	cmd.Dir = dir
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w", err)
	}
	exports := map[string]string{}
	var paths []string
	for line := range strings.Lines(string(out)) {
		path, file, _ := strings.Cut(strings.TrimSpace(line), "\t")
		exports[path] = file
		if isOwn(path) && !isInternal(path) {
			paths = append(paths, path)
		}
	}
	slices.Sort(paths)
	open := func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) }
	compiled := importer.ForCompiler(token.NewFileSet(), "gc", open)
	var packages []*types.Package
	for _, path := range paths {
		p, err := compiled.Import(path)
		if err != nil {
			return nil, err
		}
		packages = append(packages, p)
	}
	return packages, nil
}

func isOwn(path string) bool { return strings.HasPrefix(path, "gregor/") }

func isInternal(path string) bool { return slices.Contains(strings.Split(path, "/"), "internal") }
