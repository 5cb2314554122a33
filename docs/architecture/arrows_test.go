// SPDX-License-Identifier: Apache-2.0

// Package architecture has only tests. They check the code against the rules in arrows.txt, and the paths in README.md.
package architecture

import (
	"fmt"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/mod/modfile"
)

var (
	repository     = os.DirFS("../..")
	productFolders = []string{"cmd", "internal", "broker", "streams", "connect", "keys"}

	impureImports = []string{"sync", "sync/atomic", "context", "os", "net", "math/rand", "math/rand/v2", "crypto/rand"}
	impureCalls   = []string{
		"time.Now(", "time.Sleep(", "time.After(", "time.NewTimer(", "time.AfterFunc(", "time.NewTicker(",
		"time.Since(",
	}
)

// rows are the lines of one section of arrows.txt, split into names.
type rows [][]string

type rules struct {
	layers               []rows // the first section covers the whole product
	also, never, guarded rows
	pure                 []string
}

func TestArrows(t *testing.T) {
	r := readRules(t)
	module := modfile.ModulePath(readFile(t, "go.mod"))
	for _, file := range productFiles(t) {
		pkg := path.Dir(file)
		source := readFile(t, file)
		if folder, _ := r.layers[0].find(pkg); folder == "" {
			t.Errorf("%s belongs to no layer", file)
		}
		for _, imported := range imports(t, file, source) {
			if err := r.check(pkg, strings.TrimPrefix(imported, module+"/")); err != nil {
				t.Errorf("%s imports %s: %v", file, imported, err)
			}
		}
		if !slices.Contains(r.pure, pkg) {
			continue
		}
		for _, call := range impureCalls {
			if strings.Contains(string(source), call) {
				t.Errorf("%s: a pure package calls %s)", file, call)
			}
		}
	}
}

func TestRulesRefuseForbiddenImports(t *testing.T) {
	r := readRules(t)
	for _, c := range []struct{ name, pkg, imported string }{
		{"a lower row", "internal/config", "internal/security/acl"},
		{"the same row", "internal/client/admin", "internal/broker/meta"},
		{"a lower row of the broker", "internal/broker/storage/segment", "internal/broker/replica"},
		{"a lower row of the services", "internal/service", "internal/service/httpd"},
		{"a package that has no line", "internal/base/new", "internal/cli"},
		{"the broker in a library", "streams/internal/run", "internal/broker/node"},
		{"a guarded library", "internal/broker/replica", "go.etcd.io/raft/v3"},
		{"a library that is never allowed", "internal/cli", "text/template"},
		{"a lock in a pure package", "internal/broker/meta", "sync"},
	} {
		if r.check(c.pkg, c.imported) == nil {
			t.Errorf("%s: %s may import %s, want a refusal", c.name, c.pkg, c.imported)
		}
	}
}

// Package testing would add to the program's size and flags. Packages for tests lie in many folders, so no rule of arrows.txt can say this.
func TestTheProgramDoesNotLinkPackageTesting(t *testing.T) {
	module := modfile.ModulePath(readFile(t, "go.mod"))
	filesOf := map[string][]string{}
	for _, file := range productFiles(t) {
		filesOf[path.Dir(file)] = append(filesOf[path.Dir(file)], file)
	}

	linked := []string{"cmd/gregor"}
	for i := 0; i < len(linked); i++ {
		for _, file := range filesOf[linked[i]] {
			for _, imported := range imports(t, file, readFile(t, file)) {
				if within(imported, "testing") {
					t.Errorf("%s is a part of the program, and imports %s", file, imported)
				}
				if own, isOwn := strings.CutPrefix(imported, module+"/"); isOwn && !slices.Contains(linked, own) {
					linked = append(linked, own)
				}
			}
		}
	}
	if !slices.Contains(linked, "internal/testbroker") {
		t.Error("the search has not reached the test broker")
	}
}

// A rule for a folder that was renamed would guard nothing.
func TestRulesNameExistingFolders(t *testing.T) {
	r := readRules(t)
	sections := slices.Concat(slices.Concat(r.layers...), r.also, r.never, r.guarded)
	for _, name := range append(slices.Concat(sections...), r.pure...) {
		top, _, _ := strings.Cut(name, "/")
		if !slices.Contains(productFolders, top) {
			continue
		}
		if _, err := fs.Stat(repository, name); err != nil {
			t.Errorf("arrows.txt names %s: %v", name, err)
		}
	}
}

// check returns the reason why pkg must not import imported, or nil.
func (r rules) check(pkg, imported string) error {
	if slices.Contains(r.pure, pkg) && slices.Contains(impureImports, imported) {
		return fmt.Errorf("%s is pure", pkg)
	}
	if r.never.pairs(pkg, imported) {
		return fmt.Errorf("section [never] forbids it to %s", pkg)
	}
	for _, row := range r.guarded {
		if within(imported, row[0]) && !within(pkg, row[1:]...) {
			return fmt.Errorf("only %v may import it", row[1:])
		}
	}
	if r.also.pairs(pkg, imported) {
		return nil
	}
	for _, layers := range r.layers {
		from, fromRow := layers.find(pkg)
		to, toRow := layers.find(imported)
		if from != "" && to != "" && from != to && toRow >= fromRow {
			return fmt.Errorf("%s is not in a row above %s", to, from)
		}
	}
	return nil
}

// find returns the longest name that contains pkg, and the index of its row.
func (all rows) find(pkg string) (folder string, index int) {
	for i, row := range all {
		for _, name := range row {
			if within(pkg, name) && len(name) > len(folder) {
				folder, index = name, i
			}
		}
	}
	return folder, index
}

// pairs tells whether a row begins with a folder of pkg and continues with a folder of imported.
func (all rows) pairs(pkg, imported string) bool {
	return slices.ContainsFunc(all, func(row []string) bool {
		return within(pkg, row[0]) && within(imported, row[1:]...)
	})
}

func within(pkg string, folders ...string) bool {
	return slices.ContainsFunc(folders, func(folder string) bool {
		return pkg == folder || strings.HasPrefix(pkg, folder+"/")
	})
}

func readRules(t *testing.T) rules {
	var r rules
	var pure rows
	var section *rows
	for line := range strings.Lines(string(readFile(t, "docs/architecture/arrows.txt"))) {
		names := strings.Fields(line)
		if len(names) == 0 || names[0] == "#" {
			continue
		}
		switch names[0] {
		case "[layers]":
			r.layers = append(r.layers, nil)
			section = &r.layers[len(r.layers)-1]
		case "[also]":
			section = &r.also
		case "[never]":
			section = &r.never
		case "[guarded]":
			section = &r.guarded
		case "[pure]":
			section = &pure
		default:
			*section = append(*section, names)
		}
	}
	r.pure = slices.Concat(pure...)
	return r
}

// productFiles returns the Go files of the product, without its tests.
func productFiles(t *testing.T) []string {
	var files []string
	for _, top := range productFolders {
		err := fs.WalkDir(repository, top, func(name string, entry fs.DirEntry, err error) error {
			if err != nil {
				return err
			}
			if entry.Name() == "testdata" {
				return fs.SkipDir
			}
			if strings.HasSuffix(name, ".go") && !strings.HasSuffix(name, "_test.go") {
				files = append(files, name)
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return files
}

func imports(t *testing.T, file string, source []byte) []string {
	parsed, err := parser.ParseFile(token.NewFileSet(), file, source, parser.ImportsOnly)
	if err != nil {
		t.Fatal(err)
	}
	var all []string
	for _, spec := range parsed.Imports {
		imported, err := strconv.Unquote(spec.Path.Value)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, imported)
	}
	return all
}

func readFile(t *testing.T, name string) []byte {
	content, err := fs.ReadFile(repository, name)
	if err != nil {
		t.Fatal(err)
	}
	return content
}
