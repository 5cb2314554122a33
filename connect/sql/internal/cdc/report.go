// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"gregor/connect"
	"gregor/connect/sql/internal/cdc/offset"
	"gregor/internal/service/connect/kafkaclient"
	"gregor/internal/service/connect/tablesink"
)

// This file tells others what completeness.go has decided about an exact copy:
//
//   - People see the status of the task and its log.
//   - The sinks of this cluster get a report, which also reaches them when no record is sent.
//   - Any reader of a topic finds a header, which says how complete the topic is up to its record.

// passingDoubt is how long the task reports a doubt that an ordinary ATTACH can have caused.
const passingDoubt = time.Hour

// maxShownDoubts keeps the status below the size limit of a record, even if a publication lacks thousands of tables.
const maxShownDoubts = 1000

// copyFacts returns the facts that last longer than a review or a snapshot.
func (c *capture) copyFacts(id, topic string) copyFacts {
	s := c.states.of(id)
	f := copyFacts{definition: s.definition(), id: id, hasSkipped: c.skipped.has(topic), omitsReplicated: c.origin == "none"}
	if s.isGivenUp() {
		f.givenUpReason, f.givenUpRemedy = s.givenUp.reason(id), c.givenUpRemedy(*s.givenUp)
	}
	if s.blocked.reason != "" && f.givenUpRemedy == "" {
		f.givenUpReason, f.givenUpRemedy = s.blocked.reason, s.blocked.remedy
	}
	markedID := c.states.interrupted[topic].topicID
	g := c.states.groupOf(topic)
	f.wasInterrupted = f.TopicID != "" && (markedID == f.TopicID || c.states.interrupted[g.destination].topicID == f.TopicID)
	f.destination, f.awaitsSharer = g.destination, g.hasUnread
	f.isMerged = c.states.isMerged(g)
	f.isTopicMissing = c.watch != nil && c.watch.missing[g.destination]
	f.mayRefill, f.routesToken = c.FollowsTruncate, c.routes.token
	f.isHidden = markedID == kafkaclient.HiddenTopicID && !c.mayRoute
	f.connector, f.routingToken = c.name, c.states.routingToken(topic)
	f.hasPassingDoubt = !s.doubtedUntil.IsZero() && time.Now().Before(s.doubtedUntil)
	if c.hasTransforms && !c.skipped.isEmpty() { // The mark may be under a topic that a transform has chosen.
		f.MayHaveSkipped = true
	}
	return f
}

// reportCopies judges all tables, and replaces the doubts in the status and the report for sinks.
func (c *capture) reportCopies(isInSnapshot bool) {
	if !c.ExactCopy {
		return
	}

	var doubts, locked []string
	var need string // A table that was given up has a cause of its own.
	var uncopied []tablesink.GivenUpTable
	verdicts := map[string]tablesink.Verdict{}
	for id, s := range c.states.all() {
		topic := c.reportedTopic(id, s)
		if topic == "" {
			continue
		}
		isLocked := s.lockedTopic != ""
		if isLocked {
			locked = append(locked, id)
		}

		f := c.copyFacts(id, topic)
		f.isInSnapshot, f.keyFailure = isInSnapshot, s.keyFailure
		search := c.states.searchDigest(id)
		f.Unread = f.Unread || (isLocked && f.OID == 0)
		f.awaitsReview = !c.hasReviewed || isLocked || len(f.NewPartitions) > 0 || (search != "" && search != f.SearchedKeys)

		if f.givenUpRemedy != "" {
			uncopied = append(uncopied, tablesink.GivenUpTable{Table: id, Reason: f.givenUpReason, Remedy: f.givenUpRemedy})
		}
		j := f.completeness()
		if j.remedy != "" {
			doubt := j.Reason + "; " + j.remedy
			c.warn(doubt, id)
			if need == "" && f.givenUpRemedy == "" {
				need = doubt
			}
			if shown := forAdministrator(doubt); !slices.Contains(doubts, shown) {
				doubts = append(doubts, shown)
			}
		}
		if s.blocked.lacksTopic {
			continue
		}
		if j.Reason == notWholeReason { // A sink may have seen a snapshot of which the offsets have no record.
			j.Verdict = tablesink.Verdict{}
		}
		if earlier, isShared := verdicts[f.destination]; isShared {
			j.Verdict = earlier.Worse(j.Verdict)
		}
		verdicts[f.destination] = j.Verdict
	}

	others := tablesink.Verdict{State: tablesink.CopyUnknown, Reason: "the source does not report that it copies a table to the topic"}
	if c.routes.isUnknown && len(verdicts) > 0 { // Any table's records may be in any topic.
		others = tablesink.Verdict{State: tablesink.CopyComplete}
		for _, topic := range slices.Sorted(maps.Keys(verdicts)) {
			others = others.Worse(verdicts[topic])
		}
		clear(verdicts)
	}
	for _, topic := range []string{c.HeartbeatTopic, c.TransactionTopic} { // These topics are copies of no table.
		if _, isOfTable := verdicts[c.routes.destination(topic)]; !isOfTable {
			verdicts[c.routes.destination(topic)] = tablesink.Verdict{}
		}
	}
	if more := len(doubts) - maxShownDoubts; more > 0 {
		doubts = append(doubts[:maxShownDoubts], fmt.Sprintf("%d more, which the log names", more))
	}
	c.status.await(statusReview, lockReason(locked))
	c.status.store(statusDoubts, strings.Join(doubts, ", and for "), need)
	report := tablesink.NewSourceReport(verdicts, others).WithGivenUp(uncopied)
	if c.watch != nil {
		report = report.WithMissing(slices.Sorted(maps.Keys(c.watch.missing)))
	}
	setSourceReport(c.task, report)
}

// reportedTopic returns the own topic of a table, or "" if there is nothing to report about the table.
func (o *options) reportedTopic(id string, s tableState) string {
	switch {
	case s.stored != nil:
		return o.topicOf(id, *s.stored)
	case s.blocked.reason != "":
		return s.blocked.topic
	case s.isGivenUp():
		return s.givenUp.topic
	}
	return s.lockedTopic
}

func lockReason(tables []string) string {
	if len(tables) == 0 {
		return ""
	}
	return "the end of a lock, which keeps the source from checking " + strings.Join(tables[:min(len(tables), maxShownDoubts)], ", ")
}

func setSourceReport(t connect.Task, report tablesink.SourceReport) {
	if runtime, ok := t.(tablesink.SourceRuntime); ok {
		runtime.SetSourceReport(report)
	}
}

// firstReport replaces the report of an earlier run before the task counts as running.
func (o *options) firstReport() tablesink.SourceReport {
	if !o.ExactCopy || o.snapshot == snapshotOnly {
		return ""
	}
	return tablesink.NewSourceReport(nil, tablesink.Verdict{State: tablesink.CopyUnknown, Reason: unreviewedReason})
}

// mark returns the value of tablesink.WholeTableHeader for the first of some records that are stored
// together. The facts and the progress of the initial snapshot are those behind all of the records.
//
// A pending review does not change the mark, because no later record might follow to correct it.
func (f copyFacts) mark(records []connect.Record, initial *offset.Progress) string {
	r := &records[0]
	isInsideTable := initial != nil && (initial.Key != nil || initial.Partial)
	isInsideChunk := len(records) > 1 && records[1].Topic == r.Topic
	f.isInSnapshot = (isInsideTable || isInsideChunk) && isOfSnapshot(r)

	switch {
	case f.completeness().State != tablesink.CopyComplete:
		return tablesink.TableFilling
	case initial != nil && !isOfSnapshot(r): // An interrupted snapshot first sends the changes of read and unread tables.
		return tablesink.TableUnchanged
	}
	return tablesink.TableComplete + f.TopicID
}

func isOfSnapshot(r *connect.Record) bool {
	envelope, ok := r.Value.Value.(connect.Struct)
	if !ok {
		return false
	}
	source, ok := envelope.Get("source").(connect.Struct)
	return ok && source.Get("snapshot") != nil && source.Get("snapshot") != "false"
}
