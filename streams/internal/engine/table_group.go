// SPDX-License-Identifier: Apache-2.0

package engine

import (
	"reflect"

	"gregor/streams/internal/cache"
	"gregor/streams/internal/format"
	"gregor/streams/internal/operator"
	"gregor/streams/internal/plan"
	"gregor/streams/internal/serde"
	"gregor/streams/internal/task"
)

// TableGroup is a table whose entries are grouped by a new key. When an entry
// changes, its old value leaves its group and the new one enters.
type TableGroup struct {
	changes *port[cache.Change]
	serdes
	partitions int32
}

// Topology returns the topology of the table.
func (g *TableGroup) Topology() *Topology { return g.changes.topology }

// Group gives each entry a new key and value.
func (t *Table) Group(c *Call, key, value *Type, f Mapper) *TableGroup {
	t.requireStore(c)
	t.requestOld()
	// Differs from Kafka, which allows this.
	if t.repeats {
		c.failf("a join of tables needs the option As to be grouped: without a store, a change of both sides would count twice")
	}

	g := &TableGroup{newPort[cache.Change](c), c.serdesOf(key, value).with(c), c.partitions()}
	regroup := func(k, v, groupKey, groupValue Ref) bool {
		f(k, v, groupKey, groupValue)
		return !key.IsNil(groupKey) && !value.IsNil(groupValue)
	}
	t.feedLatest(c, g.changes.node, func(tk *task.Task) changeFlow {
		next := g.changes.open(tk)
		newKey, newValue := key.Variable(tk), value.Variable(tk)
		oldKey, oldValue := key.Variable(tk), value.Variable(tk)
		return func(k Ref, ch cache.Change, m meta) {
			hasNew := ch.HasNew && regroup(k, ch.New, newKey, newValue)
			hasOld := ch.HasOld && regroup(k, ch.Old, oldKey, oldValue)
			together := hasNew && hasOld && reflect.DeepEqual(newKey, oldKey)
			if hasOld && !together {
				next(oldKey, cache.Change{Old: oldValue, HasOld: true}, m)
			}
			if hasNew {
				next(newKey, cache.Change{New: newValue, HasNew: true, Old: oldValue, HasOld: together}, m)
			}
		}
	})
	return g
}

// Count counts the entries of each group. count describes int64.
func (g *TableGroup) Count(c *Call, name string, count *Type) *Table {
	return g.Aggregate(c, name, count, countBy(1), countBy(-1))
}

// Aggregate folds the entries of each group. For an update, subtract is called before add.
func (g *TableGroup) Aggregate(c *Call, name string, aggregates *Type, add, subtract Folder) *Table {
	in, codec := g.repartition(c, name)
	out := newTable(c, serdes{g.key, takeSerde(c, "Value", c.serdeOf(aggregates))})
	out.node.Order = plan.NeverMatters
	s, openCache := out.materialize(c, name, c.tableLayout())
	in.groupInput(c)(out.node, s.spec, false, func(t *task.Task) groupFlow {
		entries, values := openCache(t), codec.Coder(t)
		result := aggregates.Variable(t)
		work := aggregates.Variable(t)
		var present bool
		apply := func(f Folder, value []byte) {
			aggregates.Copy(work, result)
			switch outcome(t, out.node, f(work, values.Value(value))) {
			case operator.Updated:
				aggregates.Copy(result, work)
				present = true
			case operator.Deleted:
				aggregates.Clear(result)
				present = false
			}
		}

		return func(key []byte, change Ref, m meta) bool {
			newValue, oldValue, err := format.ParseChange(*change.(*[]byte))
			task.Raise(task.Decoding, err)
			entries.State.AdmitTime(key, m.Time)
			e, at := entries.Entry(key), m.Time
			// A copy, so that nothing is subtracted if add fails.
			entries.Value(e, result)
			present = e.Present
			if present {
				at = max(at, e.Time)
			}
			if oldValue != nil && present {
				apply(subtract, oldValue)
			}
			if newValue != nil {
				apply(add, newValue)
			}
			if present {
				entries.Adopt(e, result, at, m.Stamp)
			} else {
				entries.Delete(e, at, m.Stamp)
			}
			return false
		}
	})
	return out
}

// repartition returns the encoded changes by their new keys, and the codec of the values in them.
func (g *TableGroup) repartition(c *Call, name string) (*Stream, *serde.Codec) {
	n := c.node()
	topic := c.repartitionTopic(name, "-repartition", g.partitions)
	with := serdes{g.key, rawBytes}
	n.Sink = topic
	c.checkWritten(g.value)
	codec, changes := g.value.at(topic.Name, false), with.at(topic.Name)
	g.changes.feed(c, n, func(t *task.Task) changeFlow {
		write := changes.writer(t, topic.Name, nil)
		newValues := codec.Coder(t)
		oldValues := codec.Coder(t)
		var b []byte
		return func(k Ref, ch cache.Change, m meta) {
			b = format.AppendChange(b[:0], newValues.Optional(ch.New, ch.HasNew), oldValues.Optional(ch.Old, ch.HasOld))
			write(k, &b, m)
		}
	})
	return source(c, topic, with, nil), codec
}
