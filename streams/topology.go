// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"errors"

	"gregor/streams/internal/engine"
	"gregor/streams/internal/task"
	"gregor/streams/internal/testhook"
)

// Topology is the graph of an application's operators. It is built by one
// goroutine, and must not be extended once it runs.
type Topology struct {
	hook
	engine engine.Topology
}

// New returns an empty topology. app is Java's application.id: the name of the
// group, and the prefix of internal topics.
func New(app string) *Topology {
	t := &Topology{}
	t.engine.Init(app, callSite(1))
	t.hook = testhook.New(testhook.Inside{Open: t.engine.OpenForTest, Store: t.storeForTest})
	return t
}

// Err returns all mistakes in the topology that can be found without a broker.
func (t *Topology) Err() error { return t.engine.Err() }

// Describe returns the graph in the form of Java's Topology.describe.
func (t *Topology) Describe() string { return t.engine.Describe() }

func (t *Topology) compile() (*task.Program, error) {
	if t == nil {
		return nil, errors.New("the topology is nil")
	}
	return t.engine.Compile()
}
