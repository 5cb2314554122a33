// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"fmt"
	"reflect"

	"gregor/streams/internal/plan"
	"gregor/streams/internal/testhook"
)

// hook gives the embedded field of Topology a name that is not exported.
type hook = testhook.Hook

func (t *Topology) openForTest() (testhook.Topology, error) {
	program, err := t.compile()
	if err != nil {
		return testhook.Topology{}, err
	}
	return testhook.Topology{Program: program, Topics: t.topics, Dynamic: t.dynamic}, nil
}

func (t *Topology) storeForTest(queryable any) (*plan.Store, testhook.Codecs, error) {
	s, _ := queryable.(Store)
	found, ok := t.connected[s].(interface {
		untyped() (*plan.Store, testhook.Codecs)
	})
	if !ok {
		return nil, testhook.Codecs{}, errNoStore
	}
	spec, codecs := found.untyped()
	return spec, codecs, nil
}

func (s stored[K, V]) untyped() (*plan.Store, testhook.Codecs) { return s.spec, s.hook() }

func (c codecs[K, V]) hook() testhook.Codecs {
	return testhook.Codecs{Key: c.key, Value: c.value, Types: fmt.Sprintf("[%v, %v]", reflect.TypeFor[K](), reflect.TypeFor[V]())}
}
