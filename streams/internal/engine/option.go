// SPDX-License-Identifier: Apache-2.0

package engine

import (
	"math"
	"reflect"
	"slices"
	"time"

	"gregor/streams/internal/store"
)

// Option is a streams.Option.
type Option struct {
	Name string
	// Value is the argument as the program gave it. The operator checks its type.
	Value any
	// Adapted is set if Value is a function, and calls that with the values of Refs.
	Adapted any
}

// JoinGrace is the value of the option of that name.
type JoinGrace struct {
	Name   string
	Period time.Duration
}

// takeOption removes an option from the call. If it is repeated, the last one counts.
func (c *Call) takeOption(name string, want reflect.Type) (found Option, ok bool) {
	c.options = slices.DeleteFunc(c.options, func(o Option) bool {
		if o.Name != name {
			return false
		}

		switch v := reflect.ValueOf(o.Value); {
		case !v.IsValid() || (v.Kind() == reflect.Func && v.IsNil()):
			c.failf("the argument of %s is nil", name)
		case !v.Type().AssignableTo(want):
			c.failf("the option %s needs a %v here, not a %T", name, want, o.Value)
			found = Option{}
		default:
			found = o
		}
		return true
	})
	return found, found.Name != ""
}

// take is takeOption for a value whose type does not depend on the program.
func take[T any](c *Call, name string) (value T, ok bool) {
	o, _ := c.takeOption(name, reflect.TypeFor[T]())
	value, ok = o.Value.(T)
	return value, ok
}

// takeFunction is takeOption for a function with the given parameters and the result of F. It returns its adapter, or nil.
func takeFunction[F any](c *Call, name string, parameters ...reflect.Type) F {
	result := reflect.TypeFor[F]().Out(0)
	o, _ := c.takeOption(name, reflect.FuncOf(parameters, []reflect.Type{result}, false))
	adapted, _ := o.Adapted.(F)
	return adapted
}

func (c *Call) inMemory() bool {
	_, ok := take[bool](c, "InMemory")
	return ok
}

// storage says where a store is kept.
type storage struct {
	inMemory, unlogged bool
	settings           map[string]string
}

func (c *Call) storage() storage {
	s := storage{inMemory: c.inMemory()}
	s.unlogged, _ = take[bool](c, "NoChangelog")
	if !s.unlogged {
		s.settings, _ = take[map[string]string](c, "Changelog")
	}
	return s
}

func (c *Call) partitions() int32 {
	n, ok := take[int](c, "Partitions")
	if ok && (n < 1 || n > math.MaxInt32) {
		c.failf("%d is not a partition count", n)
	}
	return int32(n)
}

func (c *Call) tableLayout() store.Layout {
	if d, ok := take[time.Duration](c, "History"); ok {
		return store.Layout{Kind: store.Versioned, Retention: c.millis("History", d, 0)}
	}
	return store.Layout{}
}
