// SPDX-License-Identifier: Apache-2.0

// Package expr evaluates expressions about a record, for the transform Expr and
// the console's filter. docs/guide/connect/converters.md describes the language.
// It has no loops and no side effects.
//
// It is not a library, because Connect needs the schema of a result before there
// is a record, and the console needs the paths that a filter reads in order to
// parse only those. The general languages for Go have neither Connect's structs
// and decimals nor these rules for null, and would be larger than this package.
package expr

import (
	"fmt"
	"slices"
	"time"

	"gregor/connect"
)

const (
	maxLength = 8 << 10  // of an expression, in bytes
	maxDepth  = 100      // of its nesting
	maxText   = 16 << 20 // of a string that + makes
)

// Record is what an expression can read. Its values may be those of Connect or of
// encoding/json, including json.Number. Bytes count as text.
type Record struct {
	Topic      string
	Partition  int32
	Offset     int64
	Time       time.Time
	Key, Value any
	Headers    map[string]any
	// The schemas may be nil. They tell the units of times.
	KeySchema, ValueSchema *connect.Schema
	// KeyJSON and ValueJSON are nil, or what JSONIn has found in Key and Value. A path into the key or
	// the value then reads the JSON, while the variable alone remains the text.
	KeyJSON, ValueJSON []byte
	// OnText, if set, is called when an expression follows a path into a key or a value that is a string or bytes,
	// and that has no such JSON. An error ends the evaluation, and otherwise the path gives null.
	OnText func(variable string, text []byte) error
	// UsesDefaults makes a path give a field's default in place of null.
	UsesDefaults bool
	// RefusesUnsigned makes it an error to compute with a uint64 that is held as a negative number. A path alone only copies it.
	RefusesUnsigned bool
}

// Expr is a compiled expression. It may be used by several goroutines.
type Expr struct {
	term
	paths []Path
	words []string
}

// A term is a compiled part of an expression.
type term struct {
	schema typeRule
	eval   func(*Record) (any, error)
	unit   unitRule
	// copy is set for a path. It is eval for a path that is the whole expression.
	copy func(*Record) (any, error)
	// isLiteral is set for a scalar that needs no record, and literals for a list that has only such elements.
	isLiteral bool
	literals  *literalSet
}

// Compile reads an expression. An error says what is wrong and at which character.
func Compile(text string) (*Expr, error) {
	if len(text) > maxLength {
		return nil, fmt.Errorf("the expression is longer than %d bytes", maxLength)
	}
	p := parser{lexer: lexer{text: text}}
	p.advance()
	whole := p.expression()
	if p.token != "" {
		p.expected("an operator")
	}
	if p.err != nil {
		return nil, p.err
	}
	if whole.copy != nil {
		whole.eval = whole.copy
	}
	return &Expr{term: whole, paths: p.paths}, nil
}

// Eval returns the expression's value. A computed number is an int64 or a float64.
func (e *Expr) Eval(r *Record) (any, error) {
	v, err := e.eval(r)
	if r.KeyJSON != nil || r.ValueJSON != nil {
		v = withoutJSONNumbers(v)
	}
	return v, err
}

// Test evaluates a condition, which holds unless its value is false or null.
func (e *Expr) Test(r *Record) (bool, error) {
	v, err := e.eval(r)
	return err == nil && holds(v), err
}

// Match is Test for a filter: a record that causes an error does not match.
func (e *Expr) Match(r *Record) bool {
	ok, _ := e.Test(r)
	return ok
}

// Paths returns the variables and fields that the expression names, each once.
func (e *Expr) Paths() []Path { return e.paths }

// Words returns the words of a plain search in lower case, and nil for an expression.
func (e *Expr) Words() []string { return e.words }

// Uses reports whether the expression reads a variable, such as "value".
func (e *Expr) Uses(variable string) bool {
	if len(e.words) > 0 {
		return slices.Contains(variables[:3], variable)
	}
	return slices.ContainsFunc(e.paths, func(p Path) bool { return p.Variable == variable })
}

// LooksInto reports whether the expression reads a field or an element of a variable.
func (e *Expr) LooksInto(variable string) bool {
	return slices.ContainsFunc(e.paths, func(p Path) bool { return p.Variable == variable && len(p.Steps) > 0 })
}
