// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pglogrepl"

	"gregor/connect"
	"gregor/connect/sql/internal/cdc/event"
)

// claimTopic keeps two tables from sharing a topic, where rows with equal keys would replace each other.
//
// Differs from Debezium, which mixes them.
func (c *capture) claimTopic(t table) error {
	topic := c.Topic(t.Schema, t.Name)
	owner, isTaken := c.topics[topic]
	if !isTaken || owner.OID == t.OID || owner.quoted() == t.quoted() {
		c.topics[topic] = t
		return nil
	}

	remedy := "set " + event.EscapeTopicsProperty + "=true, which renames the topics of all tables with such names"
	if c.EscapeTopics || owner.id() == t.id() {
		remedy = "capture one of them with another connector and another topic.prefix, or choose another topic.delimiter"
	}
	err := fmt.Errorf("the tables %s and %s share the topic %s; %s", owner.quoted(), t.quoted(), topic, remedy)
	if c.Strict {
		return connect.Permanent(err)
	}
	c.warn(err.Error(), topic)
	return nil
}

// yieldsTopic reports whether a table that claimTopic refuses is only blocked. It has no definition, so none of its rows was sent.
func (c *capture) yieldsTopic(t table) bool {
	hasReviews := c.ExactCopy && c.snapshot != snapshotOnly && !c.dryRun
	return hasReviews && !t.hasSignals && c.known[t.id()].OID == 0 && !c.HasGivenUp(t.id())
}

// lacksTopic reports whether a table has yielded its topic to another table.
func (c *capture) lacksTopic(t table) bool { return c.yieldsTopic(t) && c.claimTopic(t) != nil }

// claimTopics is for the start, where the tables with a definition go first. If neither of two tables has one,
// a crash may have hidden which of them has records in the topic.
func (c *capture) claimTopics(tables []table) error {
	for _, t := range slices.Concat(slices.DeleteFunc(slices.Clone(tables), c.yieldsTopic), keep(tables, c.yieldsTopic)) {
		err := c.claimTopic(t)
		if err != nil && (!c.yieldsTopic(t) || c.yieldsTopic(c.topics[c.Topic(t.Schema, t.Name)])) {
			return err
		}
	}
	return nil
}

// topicOf takes SCHEMA.TABLE with its definition, because the name of a schema may contain a dot.
func (o *options) topicOf(id string, d definition) string {
	return o.Topic(d.Schema, strings.TrimPrefix(id, d.Schema+"."))
}

// logCatalog returns the catalog for a stream, which may bring tables that did not exist at the start.
func (c *capture) logCatalog() event.Catalog {
	definitions := c.newCatalog(c.session)
	return func(m *pglogrepl.RelationMessage) (event.Relation, error) {
		t := table{OID: m.RelationID, Schema: m.Namespace, Name: m.RelationName}
		t.hasSignals = t.id() == c.SignalTable
		if err := c.claimTopic(t); err != nil && !c.yieldsTopic(t) {
			return event.Relation{}, err
		}
		relation, err := definitions.complete(m)
		if err == nil {
			c.noteSentColumns(relation)
		}
		return relation, err
	}
}
