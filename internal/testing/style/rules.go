// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"slices"
	"strings"
	"unicode/utf8"
)

const (
	maxColumns = 140
	tabColumns = 4
	// A line with a string of messageColumns or more is a message, which is easier to find when it is not split.
	// The code around the string must still fit into codeColumns.
	messageColumns = 40
	codeColumns    = 120
	maxUnkeyed     = 3
	// exception in a comment exempts its line and the next. The reason follows it.
	exception = "// Style exception: "
)

type source struct{ name, text string }

type finding struct {
	file string
	line int
	rule string
}

func (f finding) String() string { return fmt.Sprintf("%s:%d: %s", f.file, f.line, f.rule) }

// checker collects the findings of one file.
type checker struct {
	source
	lines     []string
	positions *token.FileSet
	structs   map[string]bool // the struct types of the package
	findings  []finding
}

func checkPackage(sources []source) ([]finding, error) {
	positions := token.NewFileSet()
	structs := map[string]bool{}
	var files []*ast.File
	for _, s := range sources {
		file, err := parser.ParseFile(positions, s.name, s.text, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		files = append(files, file)
		addStructs(structs, file)
	}
	var all []finding
	for i, file := range files {
		if ast.IsGenerated(file) {
			continue
		}
		c := checker{source: sources[i], lines: strings.Split(sources[i].text, "\n"), positions: positions, structs: structs}
		c.checkFile(file)
		all = append(all, c.findings...)
	}
	return all, nil
}

func addStructs(structs map[string]bool, file *ast.File) {
	for node := range ast.Preorder(file) {
		spec, ok := node.(*ast.TypeSpec)
		if !ok {
			continue
		}
		if _, ok := spec.Type.(*ast.StructType); ok {
			structs[spec.Name.Name] = true
		}
	}
}

func (c *checker) checkFile(file *ast.File) {
	c.checkLineLengths(file)
	importsMathRand := slices.ContainsFunc(file.Imports, func(i *ast.ImportSpec) bool {
		return i.Name == nil && strings.HasPrefix(i.Path.Value, `"math/rand`)
	})

	for node := range ast.Preorder(file) {
		switch n := node.(type) {
		case *ast.FuncDecl:
			if n.Recv == nil && n.Name.Name == "init" {
				c.report(c.line(n), "list the parts where the whole is built, not in an init function")
			}
		case *ast.IfStmt:
			c.checkInit(n.Init, n.Cond)
		case *ast.SwitchStmt:
			c.checkInit(n.Init, n.Tag, n.Body)
		case *ast.BinaryExpr:
			if n.Op == token.LOR && (isConjunction(n.X) || isConjunction(n.Y)) {
				c.report(c.line(n), "put parentheses around && in a condition that also has ||")
			}
		}
		// Tests compare messages, and their tables are easier to read without field names.
		if !strings.HasSuffix(c.name, "_test.go") {
			c.checkProductNode(node)
		} else if importsMathRand {
			c.checkSeeded(node)
		}
	}
}

// checkSeeded refuses the functions of math/rand that draw from its global generator, which has no seed to repeat.
func (c *checker) checkSeeded(node ast.Node) {
	call, ok := node.(*ast.CallExpr)
	if ok && strings.HasPrefix(calledName(call), "rand.") && !strings.HasPrefix(calledName(call), "rand.New") {
		c.report(c.line(call), "take random numbers from a seed, as seeds.Random gives one")
	}
}

func (c *checker) checkProductNode(node ast.Node) {
	switch n := node.(type) {
	case *ast.CompositeLit:
		if name, ok := n.Type.(*ast.Ident); ok && c.structs[name.Name] && len(n.Elts) > maxUnkeyed && !isKeyed(n.Elts[0]) {
			c.report(c.line(n), "name the fields of a literal with more than three")
		}
	case *ast.AssignStmt:
		if len(n.Rhs) > 2 && slices.ContainsFunc(n.Rhs, isCall) {
			c.report(c.line(n), "write one assignment for each thing")
		}
	case *ast.BinaryExpr:
		if (n.Op == token.EQL || n.Op == token.NEQ) && (isErrorText(n.X) || isErrorText(n.Y)) {
			c.report(c.line(n), "compare errors, not their text")
		}
	case *ast.CallExpr:
		switch calledName(n) {
		case "strings.Contains", "strings.HasPrefix", "strings.HasSuffix":
			if isErrorText(n.Args[0]) {
				c.report(c.line(n), "compare errors, not their text")
			}
		case "cmp.Or":
			// cmp.Or(err, f.Close()) is not meant: a cleanup has to run after an error too.
			if slices.ContainsFunc(n.Args, isErrorVariable) && !slices.ContainsFunc(n.Args, isCall) && isErrorVariable(n.Args[0]) {
				c.report(c.line(n), "return at the first error")
			}
		}
	}
}

// checkInit allows the first statement of an if or a switch only to fetch a value that is then tested.
func (c *checker) checkInit(init ast.Stmt, tests ...ast.Node) {
	if init != nil && !fetchesTestedValue(init, tests) {
		c.report(c.line(init), "write the action on its own line, before the if or switch")
	}
}

func fetchesTestedValue(init ast.Stmt, tests []ast.Node) bool {
	assignment, ok := init.(*ast.AssignStmt)
	if !ok {
		return false
	}
	if assignment.Tok == token.DEFINE {
		return slices.ContainsFunc(assignment.Lhs, func(variable ast.Expr) bool { return uses(tests, variable) })
	}
	last := assignment.Lhs[len(assignment.Lhs)-1]
	isResult := isErrorVariable(last) || identName(last) == "ok"
	return assignment.Tok == token.ASSIGN && len(assignment.Rhs) == 1 && isResult && uses(tests, last)
}

func uses(tests []ast.Node, variable ast.Expr) bool {
	for _, test := range tests {
		if test == nil {
			continue
		}
		for node := range ast.Preorder(test) {
			if ident, ok := node.(*ast.Ident); ok && ident.Name == identName(variable) {
				return true
			}
		}
	}
	return false
}

// checkLineLengths exempts messages, and the rows of tables: elements of a literal that have a line of their own.
func (c *checker) checkLineLengths(file *ast.File) {
	exempt := map[int]bool{}
	messages := map[int]int{} // columns by line
	for node := range ast.Preorder(file) {
		switch n := node.(type) {
		case *ast.BasicLit:
			first, last := c.line(n), c.positions.Position(n.End()).Line
			for line := first; first < last && line <= last; line++ {
				exempt[line] = true
			}
			if width := columns(n.Value); width >= messageColumns {
				messages[first] += width
			}
		case *ast.CompositeLit:
			for _, element := range n.Elts {
				if c.line(element) > c.line(n) && isRow(element) {
					exempt[c.line(element)] = true
				}
			}
		}
	}
	for i, text := range c.lines {
		line := i + 1
		width := columns(text)
		isMessage := messages[line] > 0 && width-messages[line] <= codeColumns
		if width > maxColumns && !exempt[line] && !isMessage {
			c.report(line, fmt.Sprintf("the line has %d columns, and the limit is %d", width, maxColumns))
		}
	}
}

func isRow(element ast.Expr) bool {
	if pair, ok := element.(*ast.KeyValueExpr); ok {
		element = pair.Value
	}
	literal, ok := element.(*ast.CompositeLit)
	return ok && literal.Type == nil
}

func columns(text string) int {
	return utf8.RuneCountInString(text) + (tabColumns-1)*strings.Count(text, "\t")
}

func (c *checker) line(node ast.Node) int { return c.positions.Position(node.Pos()).Line }

func (c *checker) report(line int, rule string) {
	for _, text := range c.lines[max(line-2, 0):line] {
		if strings.Contains(text, exception) {
			return
		}
	}
	c.findings = append(c.findings, finding{file: c.name, line: line, rule: rule})
}

func identName(e ast.Expr) string {
	if ident, ok := e.(*ast.Ident); ok {
		return ident.Name
	}
	return ""
}

// calledName returns "x.F" for a call of x.F, and ".F" if x is not a plain name.
func calledName(call *ast.CallExpr) string {
	if selector, ok := call.Fun.(*ast.SelectorExpr); ok {
		return identName(selector.X) + "." + selector.Sel.Name
	}
	return identName(call.Fun)
}

func isErrorText(e ast.Expr) bool {
	call, ok := e.(*ast.CallExpr)
	return ok && len(call.Args) == 0 && strings.HasSuffix(calledName(call), ".Error")
}

func isErrorVariable(e ast.Expr) bool {
	name := identName(e)
	return name == "err" || strings.HasSuffix(name, "Err")
}

func isCall(e ast.Expr) bool {
	_, ok := e.(*ast.CallExpr)
	return ok
}

func isConjunction(e ast.Expr) bool {
	binary, ok := e.(*ast.BinaryExpr)
	return ok && binary.Op == token.LAND
}

func isKeyed(e ast.Expr) bool {
	_, ok := e.(*ast.KeyValueExpr)
	return ok
}
