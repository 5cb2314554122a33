// SPDX-License-Identifier: Apache-2.0

package engine

import (
	"gregor/streams/internal/plan"
	"gregor/streams/internal/testhook"
)

// OpenForTest is testhook.Inside.Open.
func (t *Topology) OpenForTest() (testhook.Topology, error) {
	program, err := t.Compile()
	if err != nil {
		return testhook.Topology{}, err
	}
	return testhook.Topology{Program: program, Topics: t.topics, Dynamic: t.dynamic}, nil
}

// StoreForTest is testhook.Inside.Store.
func (t *Topology) StoreForTest(s Store) (*plan.Store, testhook.Codecs, error) {
	found := t.connected[s]
	if found == nil {
		return nil, testhook.Codecs{}, errNoStore
	}
	return found.spec, found.hook(), nil
}

func (c codecs) hook() testhook.Codecs { return testhook.Codecs{Key: c.key, Value: c.value} }
