// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"context"
	"slices"
	"time"

	"gregor/connect"
	"gregor/connect/sql/internal/cdc/offset"
	"gregor/internal/service/connect/kafkaclient"
	"gregor/internal/service/connect/tablesink"
)

// This file lets an exact copy notice that a table's topic was deleted and created again.
//
// Such a topic begins at offset 0 with some change, just like the topic of a table that was empty. Only the source can tell the two
// apart. It stores the topic's id with the table's definition, and reads the table again when a review finds another id. The id is
// looked up before the first record is sent, because the first review comes only after the whole snapshot.
//
// A lookup that fails is left to the next review. The producer reports what is wrong with the brokers.

const topicLookupTimeout = 10 * time.Second

var markSchema = &connect.Schema{Kind: connect.KindString}

// topicWatch belongs to the capture's goroutine.
type topicWatch struct {
	kafkaclient.Destination
	// tables has SCHEMA.TABLE for each topic that has got a record in this run while its table had a definition.
	tables map[string]string
	// hasReviewed is set once a review has looked for all topics. Later reviews do not ask for those of empty tables.
	hasReviewed bool
}

// newTopicWatch returns nil unless the task makes an exact copy in a worker.
func (o *options) newTopicWatch(t connect.Task) *topicWatch {
	destination, ok := t.(kafkaclient.Destination)
	if !ok || !o.ExactCopy || o.dryRun {
		return nil
	}
	return &topicWatch{Destination: destination, tables: map[string]string{}}
}

// watchTopics marks the records of whole tables, and appends the positions that store the ids of new topics.
func (c *capture) watchTopics(records []connect.Record, initial *offset.Progress) []connect.Record {
	if c.watch == nil {
		return records
	}

	var positions []connect.Record
	for i := range records {
		r := &records[i]
		if c.watch.tables[r.Topic] == "" {
			positions = append(positions, c.checkHiddenTopic(c.topics[r.Topic].id(), r.Topic)...)
			positions = append(positions, c.beginTopic(r.Topic)...)
		}

		// Release 0.5 could not follow TRUNCATE, so the records of its connectors stay as they are.
		if id := c.watch.tables[r.Topic]; c.FollowsTruncate && c.known[id].IsWhole {
			mark := connect.Data{Schema: markSchema, Value: c.copyFacts(id, r.Topic).mark(records[i:], initial)}
			r.Headers = append(slices.Clip(r.Headers), connect.Header{Key: tablesink.WholeTableHeader, Data: mark})
		}
	}
	return append(slices.Clip(records), positions...)
}

func (c *capture) beginTopic(topic string) []connect.Record {
	id := c.topics[topic].id()
	d, isKnown := c.known[id]
	if !isKnown {
		return nil // The next review reads a new table as a whole.
	}
	c.watch.tables[topic] = id
	if d.TopicID != "" || c.hasTransforms { // A transform may choose another topic, and this one must not be created then.
		return nil
	}

	ctx, cancel := context.WithTimeout(c.ctx, topicLookupTimeout)
	defer cancel()
	if c.watch.PrepareTopic(ctx, topic) != nil {
		return nil
	}
	ids, _ := c.watch.DestinationIDs(ctx, []string{topic})
	d.TopicID = ids[topic]
	return []connect.Record{c.remember(id, d)}
}

// addTopicIDs completes the current definitions of the tables whose topics exist.
func (c *capture) addTopicIDs(current map[string]definition) {
	if c.watch == nil {
		return
	}

	var topics, tables []string
	for id, d := range current {
		topic := c.topicOf(id, d)
		if !c.watch.hasReviewed || c.known[id].TopicID != "" || c.watch.tables[topic] != "" {
			topics, tables = append(topics, topic), append(tables, id)
		}
	}

	ctx, cancel := context.WithTimeout(c.ctx, topicLookupTimeout)
	defer cancel()
	ids, err := c.watch.DestinationIDs(ctx, topics)
	if err != nil {
		return
	}
	c.watch.hasReviewed = true

	for i, id := range tables {
		d := current[id]
		d.TopicID = ids[topics[i]]
		current[id] = d
		if c.known[id].hasLostTopic(d) {
			c.task.Log().Warn("the topic was created again, was restored or is in another cluster, so its table is read again", "topic", topics[i])
		}
	}
}
