// SPDX-License-Identifier: Apache-2.0

// Package testhook gives package streamstest what package streams does not export.
package testhook

import (
	"errors"

	"gregor/streams/internal/plan"
	"gregor/streams/internal/serde"
	"gregor/streams/internal/task"
)

// Codecs are those of the keys and the values in a topic or store.
type Codecs struct{ Key, Value *serde.Codec }

// Topology is the inside of a streams.Topology.
type Topology struct {
	Program *task.Program
	// Topics has the codecs of each use of a topic. Those of ToEach are not in it.
	Topics map[string][]Codecs
	// Dynamic returns the codecs that each ToEach would use for a topic.
	Dynamic []func(topic string) Codecs
}

// Inside gives access to one streams.Topology.
type Inside struct {
	Open func() (Topology, error)
	// Store takes a streams.Queryable.
	Store func(queryable any) (*plan.Store, Codecs, error)
}

// Hook is embedded in streams.Topology. It has no exported field or method, so it adds nothing to the
// public API, and only this package can call the method that the topology gets from it.
type Hook struct{ inside Inside }

// New returns a hook for a topology.
func New(inside Inside) Hook { return Hook{inside} }

func (h Hook) open() Inside { return h.inside }

// Holder is a *streams.Topology that is not nil.
type Holder interface{ open() Inside }

// Open compiles a topology.
func Open(topology Holder) (Topology, error) {
	inside := topology.open()
	if inside.Open == nil {
		return Topology{}, errors.New("the topology was not made by streams.New")
	}
	return inside.Open()
}

// Store finds the store of a streams.Queryable in a topology that Open has accepted.
func Store(topology Holder, queryable any) (*plan.Store, Codecs, error) {
	return topology.open().Store(queryable)
}
