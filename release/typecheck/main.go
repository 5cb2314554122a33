// SPDX-License-Identifier: Apache-2.0

// Typecheck checks the types of packages and their tests for other systems. It takes seconds where compiling takes minutes,
// because it generates no code and reads only the declarations of other modules.
//
//	go run ./release/typecheck ./... windows/amd64 darwin/arm64
package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

func main() {
	if len(os.Args) < 3 {
		fmt.Fprintln(os.Stderr, "usage: typecheck PACKAGE SYSTEM/PROCESSOR...")
		os.Exit(2)
	}
	for _, target := range os.Args[2:] {
		if err := check(os.Args[1], target); err != nil {
			fmt.Fprintf(os.Stderr, "%s: %v\n", target, err)
			os.Exit(1)
		}
	}
}

// listed is a package as go list describes it.
type listed struct {
	ImportPath, Dir string
	ForTest         string // the package for whose tests this copy is compiled
	GoFiles         []string
	ImportMap       map[string]string
	Module          struct{ Main bool }
}

func check(pattern, target string) error {
	system, processor, _ := strings.Cut(target, "/")
	cmd := exec.Command("go", "list", "-test", "-deps", "-json=ImportPath,Dir,ForTest,GoFiles,ImportMap,Module", pattern)
	cmd.Env = append(os.Environ(), "GOOS="+system, "GOARCH="+processor, "CGO_ENABLED=0")
	cmd.Stderr = os.Stderr
	list, err := cmd.Output()
	if err != nil {
		return fmt.Errorf("go list: %w", err)
	}
	c := checker{positions: token.NewFileSet(), sizes: types.SizesFor("gc", processor), checked: map[string]*types.Package{}}
	var errs []error
	// go list puts each package after those that it imports.
	for packages := json.NewDecoder(bytes.NewReader(list)); packages.More(); {
		var p listed
		if err := packages.Decode(&p); err != nil {
			return err
		}
		if !strings.HasSuffix(p.ImportPath, ".test") { // go test generates these main packages.
			errs = append(errs, c.add(p))
		}
	}
	return errors.Join(errs...)
}

type checker struct {
	positions *token.FileSet
	sizes     types.Sizes
	checked   map[string]*types.Package
	current   listed
}

func (c *checker) add(p listed) error {
	var files []*ast.File
	for _, name := range p.GoFiles {
		file, err := parser.ParseFile(c.positions, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		files = append(files, file)
	}
	var errs []error
	path, _, _ := strings.Cut(p.ImportPath, " ")
	isRepeated := p.ForTest != "" && p.ForTest != strings.TrimSuffix(path, "_test")
	config := types.Config{Importer: c, Sizes: c.sizes, IgnoreFuncBodies: !p.Module.Main || isRepeated}
	config.Error = func(err error) { errs = append(errs, err) }
	c.current = p
	c.checked[p.ImportPath], _ = config.Check(path, c.positions, files, nil) // errs has all errors
	return errors.Join(errs...)
}

// Import returns a package that the current one imports.
func (c *checker) Import(path string) (*types.Package, error) {
	if path == "unsafe" {
		return types.Unsafe, nil
	}
	if vendored, ok := c.current.ImportMap[path]; ok {
		path = vendored
	}
	if p := c.checked[path]; p != nil {
		return p, nil
	}
	return nil, fmt.Errorf("go list has not listed %s", path)
}
