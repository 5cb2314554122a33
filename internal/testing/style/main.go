// SPDX-License-Identifier: Apache-2.0

// Style checks the rules of CONTRIBUTING.md that golangci-lint does not have. It reads only syntax,
// so it takes about a second for the whole repository.
//
//	go run ./internal/testing/style [folder ...]
package main

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

func main() {
	roots := os.Args[1:]
	if len(roots) == 0 {
		roots = []string{"."}
	}
	failed := false
	for _, root := range roots {
		findings, err := checkTree(root)
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(2)
		}
		for _, f := range findings {
			fmt.Println(f)
			failed = true
		}
	}
	if failed {
		os.Exit(1)
	}
}

// checkTree checks the packages in root and below it.
func checkTree(root string) ([]finding, error) {
	var all []finding
	err := filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.IsDir() {
			return err
		}
		name := entry.Name()
		if path != root && (name == "testdata" || name == "node_modules" || name == "dist" || strings.HasPrefix(name, ".")) {
			return fs.SkipDir
		}
		sources, err := readSources(path)
		if err != nil {
			return err
		}
		findings, err := checkPackage(sources)
		all = append(all, findings...)
		return err
	})
	return all, err
}

func readSources(dir string) ([]source, error) {
	names, err := filepath.Glob(filepath.Join(dir, "*.go"))
	if err != nil {
		return nil, err
	}
	var sources []source
	for _, name := range names {
		text, err := os.ReadFile(name)
		if err != nil {
			return nil, err
		}
		sources = append(sources, source{name: name, text: string(text)})
	}
	return sources, nil
}
