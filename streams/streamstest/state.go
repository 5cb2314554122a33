// SPDX-License-Identifier: Apache-2.0

package streamstest

import (
	"gregor/streams"
	"gregor/streams/internal/serde"
	"gregor/streams/internal/store"
	"gregor/streams/internal/testhook"
)

// state is a store with the parts of all tasks.
type state struct {
	layout store.Layout
	parts  []*store.Memory
	key    *serde.Codec
	value  *serde.Codec
}

func stateOf(d *Driver, q streams.Store) state {
	d.t.Helper()
	spec, codecs, err := testhook.Store(d.topology, q)
	if err != nil {
		d.t.Fatal(err)
	}
	s := state{layout: spec.Layout, key: codecs.Key, value: codecs.Value}
	if spec.Global {
		s.parts = append(s.parts, d.globals[spec])
	}
	for _, r := range d.runners {
		if part := r.stores[spec]; part != nil {
			s.parts = append(s.parts, part)
		}
	}
	return s
}

// Get returns the committed value of a key in a table or store, and reports whether the key exists.
func Get[K, V any](d *Driver, from streams.Queryable[K, V], k K) (v V, ok bool) {
	d.t.Helper()
	s := stateOf(d, from)
	for _, part := range s.parts {
		e, err := s.layout.Get(part, encode(d.t, s.key, &k))
		if err != nil {
			d.t.Fatal(err)
		}
		if e.Value != nil {
			return decode[V](d.t, s.value, e.Value), true
		}
	}
	return v, false
}

// All returns the committed entries of a table or store.
func All[K comparable, V any](d *Driver, from streams.Queryable[K, V]) map[K]V {
	d.t.Helper()
	s, all := stateOf(d, from), map[K]V{}
	for _, part := range s.parts {
		err := s.layout.All(part, func(e store.Entry) bool {
			all[decode[K](d.t, s.key, e.Key)] = decode[V](d.t, s.value, e.Value)
			return true
		})
		if err != nil {
			d.t.Fatal(err)
		}
	}
	return all
}
