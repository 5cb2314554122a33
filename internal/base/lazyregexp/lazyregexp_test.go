// SPDX-License-Identifier: Apache-2.0

package lazyregexp

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"gregor/internal/testing/assert"
)

func TestAPatternIsCompiledOnceAndOnlyWhenUsed(t *testing.T) {
	invalid := New(`(`)
	digits := New(`^\d+$`)

	first, second := digits(), digits()
	if first != second {
		t.Error("the second call compiled the pattern again")
	}
	if !first.MatchString("12") || first.MatchString("x") {
		t.Errorf("%s must match 12 and not x", first)
	}

	defer func() {
		if recover() == nil {
			t.Error("the use of an invalid pattern did not panic")
		}
	}()
	invalid()
}

// A mistake in a lazy pattern would show only when the pattern is first used, which may be on a rare
// path. A pattern that is computed from variables is left to the tests of its package.
func TestTheLiteralPatternsOfTheProgramAreValid(t *testing.T) {
	repository, checked := os.DirFS("../../.."), 0
	check := func(name string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(name, ".go") {
			return err
		}

		for _, pattern := range literalPatterns(t, name, string(assert.Must(fs.ReadFile(repository, name)))) {
			checked++
			if _, err := regexp.Compile(pattern); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
		return nil
	}

	for _, folder := range []string{"connect", "internal", "streams"} {
		assert.NoError(t, fs.WalkDir(repository, folder, check))
	}
	if checked == 0 {
		t.Error("no pattern was found")
	}
}

// literalPatterns returns the arguments of New in a file's source that consist of literals.
func literalPatterns(t *testing.T, name, source string) (patterns []string) {
	const opening = "lazyregexp.New("
	if !strings.Contains(source, opening) {
		return nil
	}

	positions := token.NewFileSet()
	file, err := parser.ParseFile(positions, name, source, parser.SkipObjectResolution)
	assert.NoError(t, err)
	for node := range ast.Preorder(file) {
		call, isCall := node.(*ast.CallExpr)
		if !isCall || source[positions.Position(call.Pos()).Offset:positions.Position(call.Lparen).Offset+1] != opening {
			continue
		}
		if pattern, ok := literalText(call.Args[0]); ok {
			patterns = append(patterns, pattern)
		}
	}
	return patterns
}

// literalText evaluates a string literal, or a sum of string literals.
func literalText(e ast.Expr) (text string, ok bool) {
	switch e := e.(type) {
	case *ast.BasicLit:
		return assert.Must(strconv.Unquote(e.Value)), true
	case *ast.BinaryExpr:
		left, leftOK := literalText(e.X)
		right, rightOK := literalText(e.Y)
		return left + right, leftOK && rightOK
	}
	return "", false
}
