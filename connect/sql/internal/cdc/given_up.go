// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"cmp"
	"errors"
	"strings"
	"uuid"

	"gregor/connect"
	"gregor/connect/sql/internal/cdc/event"
	"gregor/connect/sql/internal/cdc/offset"
	"gregor/internal/diagnose"
	"gregor/internal/service/connect/tablesink"
)

// This file lets an exact copy give up one table and continue the others. All tables share one slot,
// so the changes of that table cannot wait. The task passes over them, and only a refill makes up for that.
//
//  1. The work on a table fails permanently. The task stores a mark before any later position in the
//     log, and sends no more records of the table.
//  2. The user repeats the mark's token in againProperty. A table's name would stay in the
//     configuration, and would empty the copy unasked after the next migration.
//  3. The stream passes the end of the log, so that no change in the table's earlier form is left.
//  4. The task stores a definition that demands a refill, and then removes the mark.
//
// The mark is that of a skipped record (skipped.go) with more members.
//
// Any permanent error in the review, the changes or an incremental snapshot of one table makes the task give up
// that table, so a new check needs no code for it.

const againProperty = tablesink.AgainProperty

// givenUpTable is the mark of a table that the task does not send.
type givenUpTable struct {
	topic, cause string
	// token is empty from step 2 on. A table that is gone stays in that state until it returns.
	token string
}

// The members that the mark's offset has besides tokenMember and that of a skipped record.
const (
	givenUpMember = "given_up"
	causeMember   = "cause"
)

// givenUpID returns SCHEMA.TABLE if a position is the mark of a table that was given up, and otherwise "".
func givenUpID(p connect.Position) string {
	id, _ := p.Offset[givenUpMember].(string)
	return id
}

// parseGivenUp returns no SCHEMA.TABLE unless the position is the mark of a table that was given up.
func parseGivenUp(p connect.Position) (id string, mark givenUpTable) {
	topic, isMark := p.Partition[skippedMember].(string)
	if !isMark {
		return "", mark
	}
	cause, _ := p.Offset[causeMember].(string)
	token, _ := p.Offset[tokenMember].(string)
	return givenUpID(p), givenUpTable{topic: topic, cause: cause, token: token}
}

// givenUpPosition stores the next mark of a table, or removes the old one if the next is nil.
func (o *options) givenUpPosition(id string, old, next *givenUpTable) connect.Record {
	if next == nil {
		return connect.Record{Position: &connect.Position{Partition: skippedPartition(o.Prefix, old.topic)}}
	}
	members := map[string]any{"skipped": true, givenUpMember: id, causeMember: next.cause, tokenMember: next.token}
	return connect.Record{Position: &connect.Position{Partition: skippedPartition(o.Prefix, next.topic), Offset: members}}
}

// HasGivenUp implements event.Observer.
func (c *capture) HasGivenUp(id string) bool { return c.states.of(id).isGivenUp() }

// GiveUp implements event.Observer, and is step 1.
func (c *capture) GiveUp(id, topic string, failure error) error {
	if !c.GivesUpTables || !isPermanent(failure) {
		return failure
	}
	c.change(id, c.states.of(id).afterFailure(givenUpTable{topic: topic, cause: causeOf(failure), token: newToken()}))
	return nil
}

// causeOf leaves out the advice for a task that has failed.
func causeOf(failure error) string {
	if obstacle, ok := errors.AsType[*event.ObstacleError](failure); ok {
		return obstacle.Cause
	}
	return failure.Error()
}

func newToken() string { return uuid.New().String()[:8] }

func isPermanent(err error) bool {
	_, isFinal := errors.AsType[*connect.PermanentError](err)
	_, isOfSetting := errors.AsType[*connect.SettingError](err)
	return isFinal || isOfSetting
}

func (c *capture) giveUpTable(t table, failure error) error {
	return c.GiveUp(t.id(), c.Topic(t.Schema, t.Name), failure)
}

// acceptTokens is step 2.
func (c *capture) acceptTokens() {
	if !c.FollowsTruncate {
		return
	}
	for id, s := range c.states.all() {
		c.change(id, s.afterTokens(c.againTokens, c.topicOf(id, s.definition())))
	}
}

// releaseGivenUp is for the start. A table that is off the lists needs no token when it returns.
// Where no refill can follow, interrupted.go takes over the doubt.
func (c *capture) releaseGivenUp() error {
	for id, s := range c.states.all() {
		if !s.isGivenUp() {
			continue
		}

		schema, _, _ := strings.Cut(id, ".")
		schema = cmp.Or(s.definition().Schema, schema)
		captured, err := c.Captures(schema, strings.TrimPrefix(id, schema+"."))
		switch {
		case err != nil:
			return err
		case !c.isRestart, !captured && !c.FollowsTruncate:
			c.change(id, s.withoutMark())
		case !captured:
			c.change(id, s.withoutToken())
		}
	}
	return nil
}

// resumeIfDue has steps 3 and 4, for a table that exists and can be copied.
func (i *incremental) resumeIfDue(id string, now definition) error {
	s := i.states.of(id)
	if s.awaitsToken() || !i.FollowsTruncate {
		return nil
	}
	if s.resumeAt == 0 {
		v, err := i.readView("")
		if err != nil {
			return err
		}
		s = s.resumingAt(v.LogEnd)
		i.change(id, s)
	}
	if at, _ := i.changes.Position(); at.Commit < s.resumeAt {
		return nil
	}

	own := s.givenUp.topic
	records := append(i.states.update(id, s.resumed(now)), i.states.unmark(own))
	if destination := i.routes.destination(own); i.states.interrupted[destination].topicID != "" {
		records = append(records, i.states.unmark(destination))
	}
	records = append(records, i.skipped.remove(func(topic string) bool { return topic == own })...)

	// Without the wait, the removal could overwrite the mark of a row that the refill skips.
	return i.storeDurably(records)
}

// storeNewMarks precedes a report, so that no crash makes the task forget what it has reported.
func (i *incremental) storeNewMarks() error {
	if !i.states.hasNewMarks {
		return nil
	}
	i.states.hasNewMarks = false
	return i.storeDurably(i.states.updateAll(tableState.withoutNewPartitions))
}

// durableReceipt is signalled once its record and all earlier positions are stored.
type durableReceipt chan struct{}

func (i *incremental) storeDurably(records []connect.Record) error {
	stored := make(durableReceipt, 1)
	at, _ := i.changes.Position()
	at.Incremental = i.backlog
	last := connect.Record{Position: &connect.Position{Partition: offset.Partition(i.Prefix), Offset: at.Members()}, Receipt: stored}
	if err := i.store(append(records, last), 0); err != nil {
		return err
	}

	select {
	case <-stored:
		return nil
	case <-i.ctx.Done():
		return i.ctx.Err()
	}
}

// dropGivenUpJobs also discards a chunk of such a table that waits to be sent.
func (i *incremental) dropGivenUpJobs() {
	for len(i.backlog.Jobs) > 0 && i.HasGivenUp(i.backlog.Jobs[0].Table) {
		i.setJobs(i.backlog.Jobs[1:])
		i.restart()
	}
}

func (mark givenUpTable) reason(id string) string {
	return "the source has given up " + id + ", whose copy is incomplete (" + mark.cause + ")"
}

// tokenCommand adds a token to a property. The worker keeps the property's other tokens, so the
// commands for several tables can run in any order, and before the task has seen the first.
func tokenCommand(connector, property, token string) string {
	setting := property + "=" + token
	return cmp.Or(diagnose.Command("connect set", connector, setting), "gregor connect set -- NAME "+setting)
}

// givenUpRemedy is empty if nobody needs to act.
func (o *options) givenUpRemedy(mark givenUpTable) string {
	switch {
	case !o.FollowsTruncate:
		return event.CopyAnew
	case mark.token == "":
		return ""
	}

	command := tokenCommand(o.name, againProperty, mark.token)
	if mark.cause == causeGone {
		return "to accept that, and to copy the table again if it returns, run: " + command
	}

	topic := o.routes.destination(mark.topic)
	if o.routes.isUnknown {
		topic = "that the transforms choose"
	}
	return "if the copy needs another key or column type, first delete the topic " + topic + " and the copy. " +
		"To empty the copy and fill it again, run: " + command
}

// listGivenUp returns the tables that wait for a person.
func (x *tableStates) listGivenUp() (list []tablesink.GivenUpTable) {
	for id, s := range x.all() {
		if !s.isGivenUp() {
			continue
		}
		if remedy := x.givenUpRemedy(*s.givenUp); remedy != "" {
			list = append(list, tablesink.GivenUpTable{Table: id, Reason: s.givenUp.reason(id), Remedy: remedy})
		}
	}
	return list
}
