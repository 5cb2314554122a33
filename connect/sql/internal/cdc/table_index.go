// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"gregor/connect"
	"gregor/connect/sql/internal/cdc/event"
	"gregor/connect/sql/internal/cdc/offset"
	"gregor/connect/sql/internal/cdc/signals"
	"gregor/internal/service/connect/kafkaclient"
)

// This file relates the tables of an exact copy to the log and to each other. Definitions and topics
// go by a table's name, but two things do not:
//
//   - The log identifies a table by its OID, and gives it the name that it had at each change. A change
//     under another name does not reach the table's topic.
//   - A TRUNCATE event empties a destination, and so removes the rows of all tables that share it.

// tableIndex is derived from the definitions and the marks, and is dropped when either changes.
type tableIndex struct {
	// names has SCHEMA.TABLE by OID, for the tables that are being copied. Until its first review, a table can have several.
	names map[uint32][]string
	// These have each group under its destination, and under the own topics of its tables.
	byDestination, byOwnTopic map[string]*tableGroup
}

// tableGroup has the tables that share a destination.
type tableGroup struct {
	destination string
	tables      []string // They are sorted.
	// tags has the result of routes.keyTag for each table, and byTag has the tables for each result.
	tags  map[string]string
	byTag map[string][]string
	// isOneIndex is set if the tables are partitions, and one index of their root keeps their keys unique.
	isOneIndex bool
	// hasUnread is set if one of the tables is being read again.
	hasUnread bool
	// token is that of the mark of a table which was off the lists, and which may still be.
	token string
	// keysDigest is the result of searchDigest for a merged group, once that is computed.
	keysDigest string
}

// isIndexedLike compares all that tableIndex and searchDigest take from a definition. Without that, the
// first record of each table would have the index built again.
func (d definition) isIndexedLike(other definition) bool {
	hasSameKeys := d.KeyRevision == other.KeyRevision && d.KeyRoot == other.KeyRoot && slices.Equal(d.recordKey(), other.recordKey())
	return d.OID == other.OID && d.Unread == other.Unread && hasSameKeys
}

func (x *tableStates) tableIndex() *tableIndex {
	if x.index != nil {
		return x.index
	}

	index := &tableIndex{names: map[uint32][]string{}, byDestination: map[string]*tableGroup{}, byOwnTopic: map[string]*tableGroup{}}
	for id, d := range x.definitions() {
		topic := x.topicOf(id, d)
		destination := x.routes.destination(topic)
		g := index.byDestination[destination]
		if g == nil {
			g = &tableGroup{destination: destination, tags: map[string]string{}, byTag: map[string][]string{}, isOneIndex: true}
		}
		index.byDestination[destination], index.byOwnTopic[topic] = g, g
		g.tables = append(g.tables, id)
		tag := x.routes.keyTag(topic)
		g.tags[id], g.byTag[tag] = tag, append(g.byTag[tag], id)
		g.isOneIndex = g.isOneIndex && d.KeyRoot != 0 && d.KeyRoot == x.definition(g.tables[0]).KeyRoot
		if !x.of(id).isGivenUp() {
			index.names[d.OID] = append(index.names[d.OID], id)
			g.hasUnread = g.hasUnread || d.Unread
		}
	}
	for _, topic := range slices.Sorted(maps.Keys(x.interrupted)) {
		if g := index.byDestination[x.routes.destination(topic)]; g != nil && topic != routedTopics {
			g.token = cmp.Or(g.token, x.interrupted[topic].token)
		}
	}
	x.index = index
	return index
}

// groupOf takes a table's own topic. It returns a group without tables if that table has no definition.
func (x *tableStates) groupOf(topic string) *tableGroup {
	if g := x.tableIndex().byOwnTopic[topic]; g != nil {
		return g
	}
	return &tableGroup{destination: x.routes.destination(topic)}
}

// Identify implements event.Observer.
func (i *incremental) Identify(oid uint32, name string) error {
	if !i.ExactCopy {
		return nil
	}

	for _, owner := range i.states.tableIndex().names[oid] {
		switch d := i.states.definition(owner); {
		case owner == name || i.awaitsFirstRead(owner):
		case !d.isReviewed(): // A review forgets such a working name, unless the table has got it back.
			i.change(owner, i.states.of(owner).afterUnsentChange())
		default:
			refusal := event.CannotFollow(owner, "it has been renamed or attached to another table, and the log has a change of it under the name "+name)
			if err := i.GiveUp(owner, i.topicOf(owner, d), refusal); err != nil {
				return err
			}
		}
	}
	return nil
}

// replacedBy takes the definition of a table that only the stream has seen, and whose name another table has taken.
func (d definition) replacedBy(oid uint32) definition {
	d.OID, d.MayHaveSurplus = oid, d.MayHaveSurplus || !d.IsUnsent
	return d
}

// awaitsFirstRead reports whether a snapshot will cover all earlier changes of a table, whose topic has
// nothing that they could outdate. Such a table may have been filled under another name.
func (i *incremental) awaitsFirstRead(id string) bool {
	at, _ := i.changes.Position()
	d := i.states.definition(id)
	return d.IsUnsent && (d.Unread || at.Snapshot != nil)
}

// Admit implements event.Observer. A topic must have the events of only one table, even if tables
// replace each other before a review has seen them.
//
// A change that cannot become a record is passed over if the table's first snapshot is still to come.
// So a new table may get its key after its rows, or be dropped without ever having one.
func (i *incremental) Admit(oid uint32, t *event.Table, failure error) (bool, error) {
	id := t.ID()
	if !i.ExactCopy || id == i.SignalTable {
		return failure == nil, failure
	}

	d := i.states.definition(id)
	if d.isReviewed() {
		if failure == nil && d.OID != oid {
			failure = event.CannotFollow(id, causeReplaced)
		}
		if failure != nil && d.IsUnsent && d.Unread {
			return false, nil
		}
		return failure == nil, failure
	}

	switch {
	case i.lacksTopic(table{OID: oid, Schema: t.Schema, Name: t.Name}):
		return false, nil
	case d.OID == 0 && failure != nil:
		return false, i.beginWithoutRecord(id, definition{OID: oid, Schema: t.Schema, Unread: true})
	case d.OID == 0:
		i.change(id, i.states.of(id).withDefinition(definition{OID: oid, Schema: t.Schema, Unread: true}))
	case d.OID != oid:
		i.change(id, i.states.of(id).withDefinition(d.replacedBy(oid)))
	}
	if failure != nil {
		i.change(id, i.states.of(id).afterUnsentChange())
	}
	return failure == nil, nil
}

// beginWithoutRecord stores the definition of a table whose first change is passed over. Its topic can have
// records nevertheless, as after a crash or after the removal of the table's offset.
func (c *capture) beginWithoutRecord(id string, d definition) error {
	own := c.topicOf(id, d)
	topic := c.routes.destination(own)
	var used map[string]string
	if c.watch != nil {
		ctx, cancel := context.WithTimeout(c.ctx, topicLookupTimeout)
		defer cancel()
		var err error
		if used, err = c.watch.UsedDestinationIDs(ctx, []string{topic}); err != nil {
			return fmt.Errorf("find out whether the topic %s has earlier records: %w", topic, err)
		}
	}

	d.IsUnsent = used[topic] == "" && !c.routes.isUnknown
	d.MayHaveSurplus = !d.IsUnsent
	if topic == own && used[topic] != kafkaclient.HiddenTopicID {
		d.TopicID = used[topic] // With the id, the topic gets a mark when the table goes.
	}
	c.change(id, c.states.of(id).withDefinition(d))
	return nil
}

// Truncated implements event.Observer.
func (i *incremental) Truncated(tables []string) {
	if positions := i.outdateSharers(false, tables...); positions != nil {
		i.unstored = append(i.unstored, positions...)
		i.reportCopies(false)
	}
}

// outdateSharers returns the positions that must precede the TRUNCATE events of some tables. The next
// review queues the jobs that bring back the rows of the other tables in their destinations.
//
// Most unknown routes merge no tables, and a routine TRUNCATE must not have the whole database read.
// So unless mustRestore is set, the other tables get a doubt until a user has said what the routes do.
func (c *capture) outdateSharers(mustRestore bool, truncated ...string) (positions []connect.Record) {
	var sharers []string
	for _, id := range truncated {
		g := c.states.groupOf(c.topicOf(id, c.states.definition(id)))
		sharers = append(sharers, g.tables...)
		positions = append(positions, c.forgetKeys(g)...)
	}
	isMerging, isSeparate := c.answerAboutRoutes()
	if c.routes.isUnknown && !isSeparate {
		sharers = slices.Collect(maps.Keys(c.states.byID))
	}

	slices.Sort(sharers)
	for _, id := range slices.Compact(sharers) {
		switch d := c.states.definition(id); {
		case d.Columns == nil || slices.Contains(truncated, id):
		case !c.routes.isUnknown || isMerging || mustRestore:
			positions = append(positions, c.states.remember(id, d.outdated())...)
		case !d.MayBeEmptied:
			d.MayBeEmptied = true
			positions = append(positions, c.states.remember(id, d)...)
		}
	}
	return positions
}

// answerAboutRoutes returns what a user has said about unknown routes. If both answers are set, the safe one counts.
func (o *options) answerAboutRoutes() (isMerging, isSeparate bool) {
	isMerging = slices.Contains(o.againTokens, o.routes.token)
	return isMerging, !isMerging && slices.Contains(o.confirmed, o.routes.token)
}

// settleEmptied returns the positions to store at the start, once a user has given that answer.
func (c *capture) settleEmptied() (positions []connect.Record) {
	isMerging, isSeparate := c.answerAboutRoutes()
	for id, d := range c.states.definitions() {
		switch {
		case d.MayBeEmptied && isMerging:
			positions = append(positions, c.states.remember(id, d.outdated())...)
		case d.MayBeEmptied && isSeparate:
			d.MayBeEmptied = false
			positions = append(positions, c.states.remember(id, d)...)
			// The header of the table's last record may show the doubt, so one row is sent again.
			c.backlog = new(signals.Enqueue(*c.backlog, offset.Job{Table: id, Cause: causeNewColumn}))
		}
	}
	return positions
}

// announceEnd follows the job of an empty table, which has no record that could say that the shared
// destination is complete. Each of the other tables sends one row again.
func (c *capture) announceEnd(id string) {
	for _, other := range c.states.groupOf(c.topicOf(id, c.states.definition(id))).tables {
		if other != id && c.FollowsTruncate {
			c.backlog = new(signals.Enqueue(*c.backlog, offset.Job{Table: other, Cause: causeNewColumn}))
		}
	}
}
