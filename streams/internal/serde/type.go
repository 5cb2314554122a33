// SPDX-License-Identifier: Apache-2.0

package serde

import (
	"reflect"
	"time"
)

// Ref is a *T, where T is the type of a program's keys or values. Code that works on Refs is compiled
// once for all types. Unlike a T in an interface, a pointer needs no allocation.
//
// A Ref that a function receives is lent until the function returns. The function must not keep it, and
// writes to it only if it is the place for a result.
type Ref = any

// Type describes a T to code that has only Refs. It is immutable.
type Type struct {
	Reflect reflect.Type
	// Pointer reports whether T is a pointer, whose nil stands for null.
	Pointer bool
	// Flat reports whether a copy shares no changeable memory with the original.
	Flat bool
	// Zero is the zero value. All tasks share it, so it is never the place for a result.
	Zero Ref
	// New returns a new variable.
	New func() Ref
	// Copy assigns one variable to another.
	Copy func(to, from Ref)

	newPadded func() Ref
	isZero    func(Ref) bool
}

// padded keeps the variables of different tasks, which different cores write for each record, in different cache lines.
type padded[T any] struct {
	value T
	_     [64]byte
}

// TypeOf returns the description of T.
func TypeOf[T any]() *Type {
	t := describe(reflect.TypeFor[T]())
	t.Zero = new(T)
	t.New = func() Ref { return new(T) }
	t.Copy = func(to, from Ref) { *to.(*T) = *from.(*T) }
	t.newPadded = func() Ref { return &new(padded[T]).value }
	t.isZero = func(v Ref) bool {
		var zero T
		return any(*v.(*T)) == any(zero)
	}
	return t
}

func describe(t reflect.Type) *Type {
	return &Type{Reflect: t, Pointer: t.Kind() == reflect.Pointer, Flat: flat(t)}
}

func flat(t reflect.Type) bool {
	switch t.Kind() {
	case reflect.Array:
		return flat(t.Elem())
	case reflect.Struct:
		for f := range t.Fields() {
			if !flat(f.Type) {
				return t == reflect.TypeFor[time.Time]()
			}
		}
		return true
	}
	return t.Kind() <= reflect.Complex128 || t.Kind() == reflect.String
}

// IsNil reports whether v refers to a nil pointer.
func (t *Type) IsNil(v Ref) bool { return t.Pointer && t.isZero(v) }

// Clear sets a variable to the zero value.
func (t *Type) Clear(v Ref) { t.Copy(v, t.Zero) }

// Clone returns a new variable with the value of v, which the caller may keep.
func (t *Type) Clone(v Ref) Ref {
	clone := t.New()
	t.Copy(clone, v)
	return clone
}

// Deref returns the T itself, for packages fmt and json.
func Deref(v Ref) any { return reflect.ValueOf(v).Elem().Interface() }
