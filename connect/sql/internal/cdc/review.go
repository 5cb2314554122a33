// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"gregor/connect"
	"gregor/connect/sql/internal/cdc/event"
	"gregor/connect/sql/internal/cdc/offset"
	"gregor/connect/sql/internal/cdc/signals"
)

const readNewTables = "gregor.snapshot.new.tables"

const (
	causeGone     = "it has been dropped, renamed or removed from the publication"
	causeReplaced = "another table has taken its name"
)

// firstDefinitions returns the positions to store at the start. A connector without an offset takes its tables as they are.
// It does so before the snapshot, so that a change in between is noticed.
func (c *capture) firstDefinitions(isFirstStart bool) ([]connect.Record, error) {
	var records []connect.Record
	for id, d := range c.states.definitions() {
		captured, err := c.Captures(d.Schema, strings.TrimPrefix(id, d.Schema+"."))
		if err != nil {
			return nil, err
		}
		mayHaveRecords := d.TopicID != "" || (c.mayRoute && d.Columns != nil)
		if (!captured || !c.ExactCopy) && mayHaveRecords {
			records = append(records, c.states.markLeft(id, d))
		}
		if isFirstStart || !c.readsNewTables || !captured || id == c.SignalTable {
			records = append(records, c.states.remember(id, definition{})...)
			records = append(records, c.skipped.remove(func(topic string) bool { return !captured && topic == c.topicOf(id, d) })...)
		} else if c.maySkip && d.lacksColumnCount() {
			records = append(records, c.states.update(id, c.states.of(id).withSkipDoubt())...)
		}
		records = append(records, c.states.followDestination(id)...)
	}
	if isFirstStart {
		records = append(records, c.skipped.remove(func(string) bool { return true })...)
	}
	if !isFirstStart || !c.readsNewTables {
		return records, nil
	}

	tables, err := c.listTables(c.ctx, c.session)
	if err != nil {
		return nil, err
	}
	tables = slices.DeleteFunc(tables, func(t table) bool { return isSent(t) && (c.HasGivenUp(t.id()) || c.lacksTopic(t)) })
	if err := c.checkChildren(tables); err != nil {
		return nil, err
	}
	current, err := c.readDefinitions(tables, func(_ table, refusal error) error { return refusal })
	if err != nil {
		return nil, err
	}
	for id, d := range current {
		included, err := c.snapshotTables.Includes(id)
		if err != nil {
			return nil, err
		}
		d.IsWhole = c.ExactCopy && included && c.snapshot != snapshotNever
		d.IsUnsent = d.IsWhole
		records = append(records, c.states.remember(id, d)...)
	}
	return records, c.checkFullIdentity(keep(tables, hasDefinition), tables)
}

// checkChildren refuses a new exact copy if no topic would get the rows of a child table. A copy that
// has begun goes on instead, and is reported as incomplete.
func (c *capture) checkChildren(all []table) error {
	if !c.ExactCopy {
		return nil
	}

	sent := keep(all, isSent)
	isCopied := map[string]bool{}
	for _, t := range sent {
		isCopied[t.id()] = true
	}
	for _, t := range sent {
		if i := slices.IndexFunc(t.Children, func(child string) bool { return !isCopied[child] }); i >= 0 {
			return connect.Permanent(fmt.Errorf("an exact copy is not possible, because %s; %s", lacksChildRows(t.id(), t.Children[i]), childRemedy))
		}
	}
	return nil
}

func hasDefinition(t table) bool { return isSent(t) && !t.hasSignals }

// readDefinitions returns those of the tables that are sent. Only an exact copy needs their columns.
// refuse gets each table that cannot be copied, and returns nil to go on.
func (c *capture) readDefinitions(all []table, refuse func(table, error) error) (map[string]definition, error) {
	sent := keep(all, hasDefinition)
	byOID := map[uint32]table{}
	var oids []string
	for _, t := range sent {
		byOID[t.OID] = t
		oids = append(oids, oidText(t.OID))
	}

	rows, err := query[definition](c.ctx, c.session, definitionsQuery, "{"+strings.Join(oids, ",")+"}", c.publication)
	if err != nil {
		return nil, err
	}

	current := map[string]definition{}
	for _, d := range rows {
		t := byOID[d.OID]
		if !c.ExactCopy {
			d = definition{OID: d.OID, Membership: d.Membership}
		} else if err := c.checkCopyable(t, d); err != nil {
			if err := refuse(t, err); err != nil {
				return nil, err
			}
		}
		d.Schema = t.Schema
		if c.ExactCopy {
			d.ColumnNames = d.namesByNumber()
			d.Topic = c.knownDestination(t.id(), d)
			d.LacksOperations, d.PublicationSettings = false, settingsDigest(d.PublicationSettings)
			if d, err = c.withKeyProof(t.id(), d); err != nil {
				return nil, err
			}
		}
		if c.ExactCopy && len(t.Children) > 0 {
			d.Child = t.Children[0]
		}
		current[t.id()] = d
	}
	return current, nil
}

// checkCopyable refuses a table whose records would lack something.
func (c *capture) checkCopyable(t table, d definition) error {
	if d.Key == nil {
		return connect.Permanent(fmt.Errorf("an exact copy of %s needs a primary key or a unique index; add one, or leave the table out", t.id()))
	}
	if d.LacksOperations {
		return event.CannotFollow(t.id(), "the log lacks some operations; it needs ALTER PUBLICATION "+event.Quote(c.publication)+
			" SET (publish = 'insert, update, delete, truncate')")
	}

	for _, name := range slices.Sorted(maps.Keys(d.Columns)) {
		generated := d.Columns[name].Generated
		if generated == "" || (c.facts.Version >= generatedVersion && slices.Contains(t.Columns, name)) {
			continue
		}
		included, err := c.Columns.Includes(t.id() + "." + name)
		switch {
		case err != nil:
			return err
		case !included:
		case generated == "s" && c.facts.Version >= generatedVersion:
			return unprepared([]string{c.publishGenerated()})
		default:
			return connect.Permanent(fmt.Errorf("the log lacks the generated column %s.%s; leave it out with column.exclude.list, "+
				"and let the copy compute it", t.id(), name))
		}
	}
	return nil
}

// checkFullIdentity refuses early what would otherwise fail at the first update of a row with a large value, when it is too late.
func (c *capture) checkFullIdentity(members, all []table) error {
	var statements []string
	for _, t := range withPartitions(members, all) {
		if c.ExactCopy && t.Identity != "f" {
			statements = append(statements, "ALTER TABLE "+t.quoted()+" REPLICA IDENTITY FULL; -- for "+event.ExactCopyProperty)
		}
	}
	return unprepared(statements)
}

// reviewIdentities is checkFullIdentity for a copy that has begun.
func (c *capture) reviewIdentities(all []table) error {
	members := keep(all, func(t table) bool { return hasDefinition(t) && !c.states.isNew(t.id()) })
	if !c.GivesUpTables {
		return c.checkFullIdentity(members, all)
	}

	lacking := keep(withPartitions(members, all), func(t table) bool { return t.Identity != "f" })
	for _, t := range members {
		for _, part := range withPartitions([]table{t}, lacking) {
			refusal := event.CannotFollow(t.id(), "it needs ALTER TABLE "+part.quoted()+" REPLICA IDENTITY FULL")
			if err := c.giveUpTable(t, refusal); err != nil {
				return err
			}
		}
	}
	return nil
}

func (i *incremental) reviewIfDue() error {
	if !i.readsNewTables || (time.Now().Before(i.reviewAt) && !i.states.hasNewMarks) {
		return nil
	}
	// An idle stream wakes once in each interval, and not exactly on time.
	defer func() { i.reviewAt = time.Now().Add(i.statusInterval / 2) }()
	defer i.reportCopies(false)
	defer i.forgetSentKeys()

	if err := i.storeNewMarks(); err != nil {
		return err
	}
	if isVisible, err := i.seesFirstRows(); !isVisible || err != nil {
		return err
	}
	tables, err := i.listTables(i.ctx, i.session)
	if err != nil {
		return err
	}

	for id, s := range i.states.all() {
		i.change(id, s.beforeReview())
	}
	current, err := i.readUnblocked(tables)
	if err != nil {
		return err
	}
	if err := i.reviewIdentities(tables); err != nil {
		return err
	}
	i.addTopicIDs(current)
	if err := i.review(current); err != nil {
		return err
	}

	for id, s := range i.states.all() {
		i.change(id, s.afterReview(nil))
	}
	for _, t := range keep(tables, hasDefinition) {
		i.change(t.id(), i.states.of(t.id()).afterReview(&t))
	}
	i.hasReviewed = true
	return i.checkKeys()
}

// review compares the tables with their stored definitions, and queues the jobs that make up for the differences.
// A definition stays unread until its job is complete, so it does not matter which of the two is stored first.
func (i *incremental) review(current map[string]definition) error {
	records, err := i.forgetTables(current)
	if err != nil {
		return err
	}
	for _, id := range slices.Sorted(maps.Keys(current)) {
		positions, err := i.reviewTable(id, current[id])
		if err := i.GiveUp(id, i.topicOf(id, current[id]), err); err != nil {
			return err
		}
		records = append(records, positions...)
	}

	if records != nil {
		if err := i.store(records, 0); err != nil {
			return err
		}
	}
	return i.storeNewMarks()
}

// reviewTable returns the position to store if the table's definition has changed.
func (i *incremental) reviewTable(id string, current definition) ([]connect.Record, error) {
	if i.HasGivenUp(id) {
		return nil, i.resumeIfDue(id, current)
	}

	old := i.states.definition(id)
	if i.states.isNew(id) && old.OID != 0 && old.OID != current.OID {
		old = old.replacedBy(current.OID)
	}
	if cause := old.obstacle(current, i.FollowsTruncate); cause != "" && i.ExactCopy {
		return nil, event.CannotFollow(id, cause)
	}

	now, err := i.reviewPartitions(id, old, current)
	if err == nil && !old.MayHaveSkipped {
		now.MayHaveSkipped, err = i.mayBeIgnored(id, old, current)
	}
	if err == nil && !old.MayHaveSkipped && !now.MayHaveSkipped {
		now.MayHaveSkipped, err = i.mayLackNullKeys(id, old, current)
	}
	if stateOf(err) == stateLocked {
		i.change(id, i.states.of(id).withLock(i.topicOf(id, current)))
		return nil, nil
	}
	if err != nil {
		return nil, err
	}

	if now.HasLostRows && !i.FollowsTruncate { // The proof is only in memory, and must also stop the next run.
		old = old.outdated()
		old.HasLostRows = true
		if err := i.store(i.states.remember(id, old), 0); err != nil {
			return nil, err
		}
	}

	d, err := i.schedule(id, old.follow(now))
	if err != nil {
		return nil, err
	}
	if !d.Unread && len(d.Columns) > len(old.Columns) {
		i.announceColumn(id)
	}
	if d.encode() == old.encode() {
		return nil, nil
	}
	return i.states.remember(id, d), nil
}

// mayLackNullKeys reports whether an incremental snapshot may have left out rows. A stored proof can rest on
// a NOT NULL that is NOT VALID, and the snapshot's comparisons of keys have then not matched NULL.
func (i *incremental) mayLackNullKeys(id string, old, now definition) (bool, error) {
	hasLostProof := old.KeyProof == provedNotNull && now.KeyProof == provedUnlessNull
	isProofUnchecked := now.KeyProof == provedWithNull && !i.hasReviewed // Such a proof says nothing about NOT NULL.
	if !old.isReviewed() || old.Revision == 0 || (!hasLostProof && !isProofUnchecked) {
		return false, nil
	}

	attributes, err := query[attribute](i.ctx, i.session, attributesQuery, oidText(now.OID))
	doubtful := notValidatedOf(attributes, now.Key)
	if doubtful == nil {
		return false, err
	}
	t := table{Schema: now.Schema, Name: strings.TrimPrefix(id, now.Schema+"."), Partitioned: len(now.Files) > 1}
	isFound, err := i.search([]table{t}, func(tables []table) string { return nullQuery(tables[0], doubtful) })
	if state := stateOf(err); state != "" && state != stateLocked && !i.session.IsClosed() {
		return true, nil
	}
	return isFound, err
}

// announceColumn queues the job that gives a copy a new column without reading the table again.
func (i *incremental) announceColumn(id string) {
	if i.reading != nil && i.reading.table.id() == id {
		i.restart() // A chunk that waits to be sent lacks the column.
	}
	i.backlog = new(signals.Enqueue(*i.backlog, offset.Job{Table: id, Cause: causeNewColumn}))
}

// noteSentColumns precedes the rows of a table in the stream and in a snapshot.
func (c *capture) noteSentColumns(r event.Relation) {
	names := make([]string, len(r.Columns))
	for i, column := range r.Columns {
		names[i] = column.Name
	}
	c.change(r.ID(), c.states.of(r.ID()).withSentColumns(names))
}

// forgetTables returns the positions that remove the tables which are no longer sent.
func (i *incremental) forgetTables(current map[string]definition) (records []connect.Record, _ error) {
	for id, d := range i.states.definitions() {
		if _, exists := current[id]; exists || i.states.isWithheld(id) {
			continue
		}
		if d.isReviewed() && i.ExactCopy && !i.HasGivenUp(id) {
			if err := i.GiveUp(id, i.topicOf(id, d), event.CannotFollow(id, causeGone)); err != nil {
				return nil, err
			}
		}
		if i.states.of(id).awaitsToken() {
			continue
		}
		if d.TopicID != "" { // The topic keeps the table's rows, also if somebody removes the mark of a table that was given up.
			records = append(records, i.states.markLeft(id, d))
		}

		if i.watch != nil { // The next record of the topic is the first of another table.
			delete(i.watch.tables, i.topicOf(id, d))
		}
		i.dropJobs(id)
		records = append(records, i.states.remember(id, definition{})...)
	}
	return records, nil
}

// schedule makes sure that an unread table has a job, unless the properties of snapshots restrict the table.
func (i *incremental) schedule(id string, d definition) (definition, error) {
	if d.HasLostRows && !i.FollowsTruncate {
		return d, event.CannotFollow(id, "a partition has been given a new file or has lost rows, as by TRUNCATE or DROP, which the log "+
			"does not show. If the copy is written by iceberg-sink from a topic with one partition, set "+event.TruncateProperty+"=follow")
	}

	isQueued := func(job offset.Job) bool { return job.Table == id && job.Cause == d.cause() }
	if !d.Unread || (i.states.definition(id).Unread && slices.ContainsFunc(i.backlog.Jobs, isQueued)) {
		return d, nil
	}

	included, err := i.snapshotTables.Includes(id)
	if err != nil {
		return d, err
	}
	if !i.ExactCopy && (!included || i.snapshotQueries[id] != "") {
		i.warn(oldRowsMissing, id)
		d.Unread = false
		return d, nil
	}

	i.dropJobs(id)
	if d.HasLostRows {
		if isDue, err := i.isRefillDue(id, d); !isDue {
			return d, err
		}
	}
	i.setJobs(append(i.backlog.Jobs, offset.Job{Table: id, Cause: d.cause()}))
	return d, nil
}

// dropJobs removes those that the task has queued for a table.
func (i *incremental) dropJobs(id string) {
	if len(i.backlog.Jobs) > 0 && i.backlog.Jobs[0].Table == id {
		i.restart()
	}
	i.setJobs(slices.DeleteFunc(slices.Clone(i.backlog.Jobs), func(job offset.Job) bool { return job.Table == id && job.Cause != "" }))
}
