// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"errors"

	"gregor/streams/internal/engine"
	"gregor/streams/internal/task"
	"gregor/streams/internal/testhook"
)

// Topology is the graph of an application's operators. Create a topology with [New], add sources
// such as [From], and pass the topology to [Run] or [Start]. Build a topology in one goroutine, and
// add no operators after the start.
type Topology struct {
	hook
	engine engine.Topology
}

// New returns an empty topology. app is the application's name (Java's application.id), which is
// also the name of its group and the prefix of its internal topics.
func New(app string) *Topology {
	t := &Topology{}
	t.engine.Init(app, callSite(1))
	t.hook = testhook.New(testhook.Inside{Open: t.engine.OpenForTest, Store: t.storeForTest})
	return t
}

// Err returns an error that lists all mistakes in the topology that can be found without a broker,
// or nil if there are none.
func (t *Topology) Err() error { return t.engine.Err() }

// Describe returns the graph of operators as text, in the format of Java's Topology.describe.
func (t *Topology) Describe() string { return t.engine.Describe() }

func (t *Topology) compile() (*task.Program, error) {
	if t == nil {
		return nil, errors.New("the topology is nil")
	}
	return t.engine.Compile()
}
