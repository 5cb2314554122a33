// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"fmt"
	"path/filepath"
	"runtime"

	"gregor/streams/internal/engine"
)

// The generic code of this package is compiled again in each program, for each of its types. So it only adapts
// the program's functions, and leaves all other work to package engine, whose comment has the rules for a ref.

// ref is a lent pointer to a key or value. The signatures of this package guarantee its type.
type ref = engine.Ref

func typeOf[T any]() *engine.Type { return engine.TypeOf[T, Serde[T]]() }

// countType is described here once, and not in each program that counts.
var countType = typeOf[int64]()

// input is a part of a topology to which an operator is added.
type input interface{ Topology() *engine.Topology }

// call must be called directly by the exported function, whose caller it records.
func call(in input, operator string, options []Option, functions ...any) *engine.Call {
	return in.Topology().Call(callSite(2), operator, engineOptions(options), functions...)
}

func callSite(skip int) string {
	_, file, line, _ := runtime.Caller(skip + 1)
	return fmt.Sprintf("%s:%d", filepath.Base(file), line)
}

func predicate[K, V any](f func(K, V) bool) func(k, v ref) bool {
	return func(k, v ref) bool { return f(*k.(*K), *v.(*V)) }
}

func selector[K, V, R any](f func(K, V) R) engine.Selector {
	return func(k, v, result ref) { *result.(*R) = f(*k.(*K), *v.(*V)) }
}

func mapper[K, V, K2, V2 any](f func(K, V) (K2, V2)) engine.Mapper {
	return func(k, v, newKey, newValue ref) { *newKey.(*K2), *newValue.(*V2) = f(*k.(*K), *v.(*V)) }
}

func folder[A, V any](f func(*A, V) error) engine.Folder {
	return func(aggregate, v ref) error { return f(aggregate.(*A), *v.(*V)) }
}

// valueOf copies the result of a lookup.
func valueOf[V any](found ref, ok bool) (v V, _ bool) {
	if ok {
		v = *found.(*V)
	}
	return v, ok
}
