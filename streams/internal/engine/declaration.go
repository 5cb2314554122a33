// SPDX-License-Identifier: Apache-2.0

package engine

import (
	"slices"
	"time"

	"gregor/streams/internal/plan"
	"gregor/streams/internal/store"
	"gregor/streams/internal/task"
)

// Declaration is a processor's store before it belongs to a topology. It is immutable.
type Declaration struct {
	// declare adds the store to the topology of its first processor.
	declare func(*Topology, *plan.Node) *stored
	// keep is how long an entry of a key-value store lasts, or zero.
	keep time.Duration
}

// DeclareKeyValue declares a key-value store.
func DeclareKeyValue(site, name string, key, value *Type, options []Option) *Declaration {
	keep, _ := take[time.Duration](&Call{options: slices.Clone(options)}, "Keep")
	return &Declaration{keep: keep, declare: func(t *Topology, n *plan.Node) *stored {
		c := t.Call(site, "KeyValue", options)
		if keep, ok := take[time.Duration](c, "Keep"); ok {
			c.millis("Keep", keep, time.Millisecond)
		}
		return newStored(c, n, c.store(name, "", store.Layout{}, c.storage()), c.serdesOf(key, value).with(c))
	}}
}

// DeclareWindows declares a store of windows.
func DeclareWindows(site, name string, key, value *Type, w Window, windowed Windowing, options []Option) *Declaration {
	return &Declaration{declare: func(t *Topology, n *plan.Node) *stored {
		c := t.Call(site, "Windows", options)
		plain := c.serdesOf(key, value).with(c)
		windows := w.check(c)

		spec := c.store(name, "", c.aggregateLayout(windows), c.storage())
		spec.Shape = windows.Shape()
		return newStored(c, n, spec, serdes{windowed(plain.key.Typed, w), plain.value})
	}}
}

func (d *Declaration) connect(c *Call, n *plan.Node) func(*task.Task) *Handle {
	s := c.topology.connected[d]
	if s == nil {
		s = d.declare(c.topology, n)
		c.topology.connected[d] = s
	} else {
		n.Stores = append(n.Stores, s.spec)
	}

	return func(t *task.Task) *Handle {
		h := s.writable(t)
		if n != s.owner {
			// A cache before n may make it write after the owner's turn.
			t.Register(task.Hooks{Node: n, Flush: h.entries.Flush})
		}
		if d.keep > 0 {
			h.expires = true
			h.entries.ExpireBefore(func() int64 { return t.StreamTime() - d.keep.Milliseconds() })
		}
		return h
	}
}
