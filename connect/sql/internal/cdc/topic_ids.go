// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"cmp"
	"context"
	"slices"
	"time"

	"gregor/connect"
	"gregor/connect/sql/internal/cdc/offset"
	"gregor/internal/service/connect/kafkaclient"
	"gregor/internal/service/connect/tablesink"
)

// This file lets an exact copy notice that the destination of a table (routes.go) is no longer the topic that has got its rows.
//
// A topic that was deleted and created again begins at offset 0 with some change, just like the topic of a table that was empty.
// Only the source can tell the two apart. It stores the topic's id with the table's definition, and reads the table again when a review
// finds another id. The id is looked up before the first record is sent, because the first review comes only after the whole snapshot.
//
// A review also creates a deleted topic again, because a quiet table never would, and a sink does not miss a topic that its pattern
// no longer matches. If only one broker's metadata was outdated, the topic then has its old id, and nothing is read again.
//
// A lookup that fails is left to the next review. The producer reports what is wrong with the brokers.

const (
	topicLookupTimeout = 10 * time.Second
	// recreationPause limits how often a topic that cannot be created holds up the stream.
	recreationPause = time.Minute
)

var markSchema = &connect.Schema{Kind: connect.KindString}

// topicWatch belongs to the capture's goroutine.
type topicWatch struct {
	kafkaclient.Destination
	// tables has SCHEMA.TABLE for each topic that has got a record in this run while its table had a definition.
	tables map[string]string
	// hasReviewed is set once a review has looked for all topics. Later reviews do not ask for those of empty tables.
	hasReviewed bool
	// missing has the destinations that were deleted and could not be created again.
	missing map[string]bool
	// recreateAt is the earliest time for another attempt at those.
	recreateAt time.Time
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

		// Only a connector that follows TRUNCATE marks its records.
		if id := c.watch.tables[r.Topic]; c.FollowsTruncate && c.states.definition(id).IsWhole {
			mark := connect.Data{Schema: markSchema, Value: c.copyFacts(id, r.Topic).mark(records[i:], initial)}
			r.Headers = append(slices.Clip(r.Headers), connect.Header{Key: tablesink.WholeTableHeader, Data: mark})
		}
	}
	return append(slices.Clip(records), positions...)
}

func (c *capture) beginTopic(topic string) []connect.Record {
	id := c.topics[topic].id()
	d := c.states.definition(id)
	if d.OID == 0 {
		return nil // The next review reads a new table as a whole.
	}
	c.watch.tables[topic] = id
	needsID := d.TopicID == "" && !c.routes.isUnknown && !c.routes.mayDrop
	if !needsID && !d.IsUnsent {
		return nil
	}

	if needsID {
		ctx, cancel := context.WithTimeout(c.ctx, topicLookupTimeout)
		defer cancel()
		d.TopicID = c.prepareTopic(ctx, c.routes.destination(topic))
	}
	d.IsUnsent = false
	return c.states.remember(id, d)
}

// prepareTopic creates a missing topic, and returns its id or "".
func (c *capture) prepareTopic(ctx context.Context, topic string) string {
	if c.watch.PrepareTopic(ctx, topic) != nil {
		return ""
	}
	ids, _ := c.watch.DestinationIDs(ctx, []string{topic})
	if ids[topic] == kafkaclient.HiddenTopicID {
		return ""
	}
	return ids[topic]
}

// knownDestination returns "" if the routes are unknown.
func (o *options) knownDestination(id string, d definition) string {
	if o.routes.isUnknown {
		return ""
	}
	return o.routes.destination(o.topicOf(id, d))
}

// followDestination returns the positions to store at the start, if the settings now send a table to another topic.
func (x *tableStates) followDestination(id string) (records []connect.Record) {
	d := x.definition(id)
	own, now := x.topicOf(id, d), x.knownDestination(id, d)
	if !x.ExactCopy || d.Columns == nil || cmp.Or(d.Topic, own) == cmp.Or(now, own) {
		return nil
	}

	// A definition without a destination describes only the table's own topic.
	if d.Topic != "" && now != "" {
		if d.TopicID != "" { // The old topic will lack deletes, should the table return to it.
			records = append(records, x.markInterrupted(d.Topic, d.TopicID))
		}
		if x.mayRoute {
			records = append(records, x.markInterrupted(routedTopics, ""))
		}
		d = d.outdated()
		d.keyFindings = keyFindings{}
	}
	d.Topic, d.TopicID = now, ""
	return append(records, x.remember(id, d)...)
}

// addTopicIDs completes the current definitions of the tables whose topics exist.
func (c *capture) addTopicIDs(current map[string]definition) {
	if c.watch == nil {
		return
	}

	var topics, tables []string
	for id, d := range current {
		topic := c.topicOf(id, d)
		if !c.watch.hasReviewed || c.states.definition(id).TopicID != "" || c.watch.tables[topic] != "" {
			topics, tables = append(topics, c.routes.destination(topic)), append(tables, id)
		}
	}

	ctx, cancel := context.WithTimeout(c.ctx, topicLookupTimeout)
	defer cancel()
	ids, err := c.watch.DestinationIDs(ctx, slices.Compact(slices.Sorted(slices.Values(topics))))
	if err != nil {
		return
	}
	c.watch.hasReviewed = true

	mayRecreate := time.Now().After(c.watch.recreateAt)
	missing := map[string]bool{}
	for i, id := range tables {
		d, topic := current[id], topics[i]
		isDeleted := ids[topic] == "" && c.states.definition(id).TopicID != "" && !c.HasGivenUp(id)
		if isDeleted && mayRecreate && !missing[topic] {
			ids[topic] = c.prepareTopic(ctx, topic)
		}
		if isDeleted && ids[topic] == "" {
			missing[topic] = true
		}
		if ids[topic] == kafkaclient.HiddenTopicID {
			continue
		}

		d.TopicID = ids[topic]
		current[id] = d
		if c.states.definition(id).hasLostTopic(d) {
			c.task.Log().Warn("the topic was deleted, was restored or is in another cluster, so its table is read again", "topic", topic)
		}
	}

	c.watch.missing = missing
	if mayRecreate && len(missing) > 0 {
		c.watch.recreateAt = time.Now().Add(recreationPause)
	}
}
