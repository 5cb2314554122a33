// SPDX-License-Identifier: Apache-2.0

package config

import (
	"fmt"
	"go/ast"
	"go/build"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"strings"
	"sync"
)

const (
	configPackage = "gregor/internal/config"
	metaPackage   = "gregor/internal/broker/meta"
	nodePackage   = "gregor/internal/broker/node"
)

// source is the type-checked code of a node and of the other readers of its settings, without tests. Other modules and the
// standard library are left out, which takes a second instead of a build; expressions that need them have no type.
type source struct {
	positions *token.FileSet
	info      types.Info
	packages  map[string]*types.Package
	functions []function

	viewFields map[types.Object]string
	// setAtStart has the fields of components that get their values only while a node starts.
	setAtStart map[types.Object]bool
	// ever has the fields of views that are read at all, and live those that are read from the view in force while a node runs.
	ever, live map[string]bool
}

// function is a declared function of a package that imports config or meta.
type function struct {
	object *types.Func
	*ast.FuncDecl
}

// stubs are the parts of the standard library through which settings and metadata are reached.
var stubs = map[string]string{
	"sync/atomic": "package atomic; type Pointer[T any] struct{}; func (*Pointer[T]) Load() *T",
	"iter":        "package iter; type Seq[V any] func(func(V) bool); type Seq2[K, V any] func(func(K, V) bool)",
}

var nodeSource = sync.OnceValue(func() *source {
	s := &source{
		positions: token.NewFileSet(), packages: map[string]*types.Package{},
		info: types.Info{Defs: map[*ast.Ident]types.Object{}, Uses: map[*ast.Ident]types.Object{}},
	}
	for _, folder := range []string{"broker/node", "cloudstore", "service/registry/check", "service/console/area/records"} {
		if _, err := s.Import("gregor/internal/" + folder); err != nil {
			panic(err)
		}
	}
	s.findReads()
	return s
})

// Import implements types.Importer.
func (s *source) Import(path string) (*types.Package, error) {
	if p, ok := s.packages[path]; ok {
		return p, nil
	}
	files, imports, err := s.parse(path)
	if err != nil {
		return nil, err
	}

	matters := path == configPackage || slices.Contains(imports, configPackage) || slices.Contains(imports, metaPackage)
	checker := types.Config{Importer: s, IgnoreFuncBodies: !matters, Error: func(error) {}}
	s.packages[path], _ = checker.Check(path, s.positions, files, &s.info) // The missing packages cause errors.
	for _, file := range files {
		for _, declaration := range file.Decls {
			if f, ok := declaration.(*ast.FuncDecl); ok && matters && f.Body != nil {
				s.functions = append(s.functions, function{s.info.Defs[f.Name].(*types.Func), f})
			}
		}
	}
	return s.packages[path], nil
}

func (s *source) parse(path string) (files []*ast.File, imports []string, err error) {
	if stub, ok := stubs[path]; ok {
		file, err := parser.ParseFile(s.positions, path, stub, parser.SkipObjectResolution)
		return []*ast.File{file}, nil, err
	}
	folder, isOurs := strings.CutPrefix(path, "gregor/")
	if !isOurs {
		return nil, nil, fmt.Errorf("%s is left out", path)
	}

	p, err := build.ImportDir(filepath.Join("..", "..", folder), 0)
	if err != nil {
		return nil, nil, err
	}
	for _, name := range p.GoFiles {
		file, err := parser.ParseFile(s.positions, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, nil, err
		}
		files = append(files, file)
	}
	return files, p.Imports, nil
}

// functionUse is a place where the function from names another one.
type functionUse struct {
	from *types.Func
	// isCall is set if the function runs at once, unlike one that is stored, started by go, or called in a function literal.
	isCall bool
}

// functionUses returns the uses of each function.
func (s *source) functionUses() map[*types.Func][]functionUse {
	uses := map[*types.Func][]functionUse{}
	for _, f := range s.functions {
		ast.PreorderStack(f.Body, nil, func(n ast.Node, stack []ast.Node) bool {
			name, _ := n.(*ast.Ident)
			if used, ok := s.info.Uses[name].(*types.Func); ok {
				uses[used.Origin()] = append(uses[used.Origin()], functionUse{f.object, isImmediateCall(name, stack)})
			}
			return true
		})
	}
	return uses
}

func isImmediateCall(name ast.Expr, stack []ast.Node) bool {
	if selector, ok := stack[len(stack)-1].(*ast.SelectorExpr); ok {
		name, stack = selector, stack[:len(stack)-1]
	}
	call, ok := stack[len(stack)-1].(*ast.CallExpr)
	return ok && call.Fun == name && !slices.ContainsFunc(stack, runsLater)
}

func runsLater(n ast.Node) bool {
	switch n.(type) {
	case *ast.FuncLit, *ast.GoStmt:
		return true
	}
	return false
}

// startFunctions returns the functions that run only while a node is made or started.
func (s *source) startFunctions(uses map[*types.Func][]functionUse) map[*types.Func]bool {
	const constructor, phases = nodePackage + ".New", nodePackage + ".phases"
	start := map[*types.Func]bool{}
	isLater := func(use functionUse) bool {
		return fullName(use.from) != phases && (!use.isCall || !start[use.from])
	}

	for before := -1; before != len(start); {
		before = len(start)
		for _, f := range s.functions {
			if fullName(f.object) == constructor || (len(uses[f.object]) > 0 && !slices.ContainsFunc(uses[f.object], isLater)) {
				start[f.object] = true
			}
		}
	}
	return start
}

func fullName(f *types.Func) string { return f.Pkg().Path() + "." + f.Name() }

// readingFunctions returns the functions whose reads of a view count: those of other packages, and the methods of views that other
// packages reach. The code that builds and checks a view is no reader.
func (s *source) readingFunctions(uses map[*types.Func][]functionUse) map[*types.Func]bool {
	reading := map[*types.Func]bool{}
	for before := -1; before != len(reading); {
		before = len(reading)
		for _, f := range s.functions {
			receiver := f.object.Signature().Recv()
			ofView := receiver != nil && !slices.Contains([]string{"Settings", "Live", "Options"}, typeName(receiver.Type()))
			isReached := slices.ContainsFunc(uses[f.object], func(use functionUse) bool { return reading[use.from] })
			if f.object.Pkg().Path() != configPackage || (ofView && isReached) {
				reading[f.object] = true
			}
		}
	}
	return reading
}

func typeName(t types.Type) string {
	if pointer, ok := t.(*types.Pointer); ok {
		t = pointer.Elem()
	}
	if named, ok := t.(*types.Named); ok {
		return named.Obj().Name()
	}
	return ""
}

// fieldsOfViews returns the fields of this package's structs, with names such as Replica.Fetchers.
func (s *source) fieldsOfViews() map[types.Object]string {
	names, scope := map[types.Object]string{}, s.packages[configPackage].Scope()
	for _, name := range scope.Names() {
		declared, isType := scope.Lookup(name).(*types.TypeName)
		if !isType {
			continue
		}
		if fields, ok := declared.Type().Underlying().(*types.Struct); ok {
			for field := range fields.Fields() {
				names[field] = name + "." + field.Name()
			}
		}
	}
	return names
}

// findReads sets ever and live.
func (s *source) findReads() {
	uses := s.functionUses()
	start, reading := s.startFunctions(uses), s.readingFunctions(uses)
	s.viewFields, s.setAtStart = s.fieldsOfViews(), s.fieldsSetOnlyIn(start)
	s.ever, s.live = map[string]bool{}, map[string]bool{}

	for _, f := range s.functions {
		if !reading[f.object] {
			continue
		}

		// stale has the variables of f that hold a view from the start.
		stale := map[types.Object]bool{}
		ast.PreorderStack(f.FuncDecl, nil, func(n ast.Node, stack []ast.Node) bool {
			atStart := start[f.object] && !slices.ContainsFunc(stack, runsLater)
			switch n := n.(type) {
			case *ast.Ident:
				if defined := s.info.Defs[n]; defined != nil {
					stale[defined] = atStart || s.isStale(assignedTo(n, stack), stale)
				}
			case *ast.SelectorExpr:
				if field := s.viewFields[s.info.Uses[n.Sel]]; field != "" && assignedTo(n, stack) == nil {
					s.ever[field] = true
					s.live[field] = s.live[field] || (!atStart && !s.isStale(n, stale))
				}
			}
			return true
		})
	}
}

// fieldsSetOnlyIn returns the fields of structs that get their values only from the given functions.
func (s *source) fieldsSetOnlyIn(functions map[*types.Func]bool) map[types.Object]bool {
	only := map[types.Object]bool{}
	for _, f := range s.functions {
		ast.PreorderStack(f.Body, nil, func(n ast.Node, stack []ast.Node) bool {
			var name *ast.Ident
			switch n := n.(type) {
			case *ast.KeyValueExpr:
				name, _ = n.Key.(*ast.Ident)
			case *ast.SelectorExpr:
				if assignedTo(n, stack) != nil {
					name = n.Sel
				}
			}

			if field, ok := s.info.Uses[name].(*types.Var); ok && field.IsField() && field.Pkg().Path() != configPackage {
				soFar, seen := only[field]
				only[field] = (soFar || !seen) && functions[f.object] && !slices.ContainsFunc(stack, runsLater)
			}
			return true
		})
	}
	return only
}

// assignedTo returns what is assigned to e, or nil if e is not the target of an assignment.
func assignedTo(e ast.Expr, stack []ast.Node) ast.Expr {
	assignment, ok := stack[len(stack)-1].(*ast.AssignStmt)
	if !ok || !slices.Contains(assignment.Lhs, e) {
		return nil
	}
	return assignment.Rhs[min(slices.Index(assignment.Lhs, e), len(assignment.Rhs)-1)]
}

// isStale tells whether e is part of a view that a stale variable or field holds.
func (s *source) isStale(e ast.Expr, stale map[types.Object]bool) bool {
	switch e := e.(type) {
	case *ast.Ident:
		return stale[s.info.Uses[e]]
	case *ast.SelectorExpr:
		field := s.info.Uses[e.Sel]
		return s.setAtStart[field] || (s.viewFields[field] != "" && s.isStale(e.X, stale))
	case *ast.IndexExpr:
		return s.isStale(e.X, stale)
	case *ast.UnaryExpr:
		return s.isStale(e.X, stale)
	}
	return false
}

// names tells whether a function of a package has a text as a literal or a constant.
func (s *source) names(path, text string) (found bool) {
	quoted := fmt.Sprintf("%q", text)
	for _, f := range s.functions {
		if f.object.Pkg().Path() == path {
			ast.Inspect(f.Body, func(n ast.Node) bool {
				found = found || s.constant(n) == quoted
				return !found
			})
		}
	}
	return found
}

// constant returns the value of a literal or a constant in Go's syntax, or "".
func (s *source) constant(n ast.Node) string {
	switch n := n.(type) {
	case *ast.BasicLit:
		return n.Value
	case *ast.SelectorExpr:
		return s.constant(n.Sel)
	case *ast.Ident:
		if c, ok := s.info.Uses[n].(*types.Const); ok {
			return c.Val().ExactString()
		}
	}
	return ""
}
