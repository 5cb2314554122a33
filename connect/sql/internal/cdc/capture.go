// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"
	"uuid"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/connect"
	"gregor/connect/sql/internal/cdc/event"
	"gregor/connect/sql/internal/cdc/offset"
)

// capture is the goroutine of a task that prepares the server, reads the snapshot and follows the log.
//
// A snapshot that shows the database at a position is sent after all changes before that position and before all later
// ones. So the last record of each key is the current row, however often the task starts again.
//
// A dry run has no stream. A stream needs a publication, and PostgreSQL has no temporary ones.
//
// One goroutine captures, and fills a queue of at most 512 KiB. While it streams, a second writes status
// messages on a timer, so the server keeps a paused stream. Acked writes them too, under the same mutex. A
// third has a session of its own for the slot's size, the publication and heartbeat.action.query. While the
// slot is behind, it also pings the server, and closes the stream when a login is refused for a shutdown. A
// fourth reads the topic of signals, if there is one. Sockets close when the task's context ends.
type capture struct {
	ctx context.Context
	*options
	task     connect.Task
	queue    *queue
	feedback *feedback
	acked    <-chan struct{}
	status   *status
	inbox    <-chan *kgo.Record // It has the signals from Kafka, and is nil without that channel.

	session   *session // It reads the catalog.
	facts     facts
	envelopes *event.Envelopes
	waited    bool // It is set if another reader had the slot.
	warned    sync.Map
	watch     *topicWatch // It may be nil.
	// topics has the table that has claimed each topic. similarTopics has the same tables, with _ for each dot in the topic.
	topics, similarTopics map[string]table

	backlog *offset.Incremental // It goes into every offset, and is never nil.
	states  *tableStates
	// unstored has positions that the next Put stores before its records.
	unstored []connect.Record

	skipped *skippedTopics
	// unpublishable has the OIDs of the tables that the last attempt could not add to the publication. The monitor replaces the map.
	unpublishable atomic.Pointer[map[uint32]bool]
	// ignored brings the monitor's findings about attached partitions to the stream. It has the capacity 1.
	ignored chan []string
	// isRestart is set if the connector has an offset. A first start refuses a table that a later one gives up.
	isRestart bool
	// wasExact is set if the stored offsets say that the last run has made an exact copy.
	wasExact bool
	// hasReviewed is set by the first review of this run.
	hasReviewed bool
	keys        keyCheck
	sentBytes   int // It is the memory of the sent keys of all tables.
}

// run returns connect.ErrDone after a snapshot without a stream, and otherwise the cause of its failure.
func (c *capture) run(stored *offset.Offset) (err error) {
	if c.snapshot == snapshotOnly && stored != nil && stored.Snapshot == nil {
		return connect.ErrDone
	}
	c.backlog = &offset.Incremental{}
	if stored != nil && stored.Incremental != nil {
		c.backlog = stored.Incremental
	}

	if c.session, err = c.connect(c.ctx, false); err != nil {
		return err
	}
	defer c.session.close()
	c.envelopes = c.NewEnvelopes(uuid.NewV7().String(), time.Now)
	if err := c.readFacts(); err != nil {
		return err
	}
	if c.snapshot == snapshotOnly {
		return c.readOnce(stored, c.wouldStream)
	}
	if c.dryRun {
		return c.preview(stored)
	}
	s, err := c.prepare(stored)
	if err != nil {
		return err
	}
	from, err := c.begin(s)
	if err != nil {
		return err
	}
	return c.stream(from, 0, c.logCatalog())
}

// wouldStream reports whether a new publication would send changes under a table's name.
func (o *options) wouldStream(t table) bool {
	return (o.viaRoot && t.Root == 0) || (!o.viaRoot && !t.Partitioned)
}

// preview is a dry run, which must leave the server as it is. So it shows the snapshot and no changes.
func (c *capture) preview(stored *offset.Offset) error {
	if stored != nil && stored.Snapshot == nil && c.snapshot == snapshotAlways {
		stored = nil
	}
	if (stored != nil && stored.Snapshot == nil) || c.snapshot == snapshotNever {
		return connect.Permanent(errors.New("a dry run shows only the snapshot, because reading changes needs a slot and a publication " +
			"on the server, and no snapshot is due; to see the rows, set snapshot.mode=always for the dry run"))
	}
	c.task.Log().Info("a dry run shows only the snapshot, because reading changes needs a slot and a publication on the server")
	state, err := queryOne[publicationState](c.ctx, c.session, publicationQuery, c.publication)
	if err != nil {
		return err
	}
	if state == nil || c.publish == publishFiltered {
		return c.readOnce(stored, c.wouldStream)
	}
	return c.readOnce(stored, isStreamed)
}

func isStreamed(t table) bool { return t.Streamed }

// readOnce needs neither a slot nor a publication.
func (c *capture) readOnce(stored *offset.Offset, isRead func(table) bool) error {
	at := offset.Between(c.facts.LogEnd, time.Now().UnixMicro(), &offset.Progress{})
	if stored != nil {
		at = *stored
	}
	s, err := c.openSnapshot("", isRead, *at.Snapshot)
	if err != nil {
		return err
	}
	defer s.session.close()
	if _, err := c.checkTables(s.tables, isRead); err != nil {
		return err
	}
	if err := s.read(at); err != nil {
		return err
	}
	return connect.ErrDone
}

// prepare decides how to start, and sees to the publication, which must be older than a new slot.
func (c *capture) prepare(stored *offset.Offset) (start, error) {
	slot, err := c.awaitSlot()
	if err != nil {
		return start{}, err
	}
	isSlotAhead := slot != nil && stored != nil && slot.Confirmed > stored.Reach()
	if c.waited && isSlotAhead && (!c.trustSlot || c.ExactCopy) {
		return start{}, errSlotMoved
	}
	if err := c.readFacts(); err != nil { // The end of the log must be newer than the wait.
		return start{}, err
	}
	s, err := c.decideStart(stored, slot, c.facts.LogEnd)
	if err != nil {
		return s, err
	}
	if s.gap != "" {
		c.task.Log().Warn("a new snapshot makes up for lost changes, but not for lost deletes", "cause", s.gap)
	}
	if c.failover && !c.wantsFailover() {
		c.warn("slot.failover needs a primary server with PostgreSQL 17 or later, so a failover will lose the slot", c.slot)
	}

	if c.ExactCopy && c.facts.Standby {
		c.warn("an exact copy needs a primary server: on a standby, the task fails as soon as it must read a table again, "+
			"as after most migrations", c.Database)
	}

	if s.newSlot {
		if err := c.lockPublication(); err != nil {
			return s, err
		}
	}
	c.isRestart = stored != nil
	c.acceptTokens()
	if err := c.releaseGivenUp(); err != nil {
		return s, err
	}
	if err := c.preparePublication(s, c.facts.missingForStreaming()); err != nil {
		return s, err
	}
	if err := c.checkPublished(); err != nil {
		return s, err
	}
	if err := c.checkGenerated(0); err != nil {
		return s, err
	}
	s.beginsCopy = c.beginsCopy(stored)
	if s.definitions, err = c.firstDefinitions(stored == nil); err != nil {
		return s, err
	}
	s.definitions = append(s.definitions, c.restoreNotedKeys()...)
	if s.beginsCopy {
		marks, err := c.markUsedTopics()
		if err != nil {
			return s, err
		}
		s.definitions = append(s.definitions, marks...)
	}
	s.definitions = append(s.definitions, c.removeConfirmedMarks()...)
	s.definitions = append(s.definitions, c.settleEmptied()...)
	if isSlotAhead {
		s.definitions = append(s.definitions, c.states.updateAll(tableState.withSkipDoubt)...)
	}

	if s.dropSlot {
		if err := c.session.exec(c.ctx, "SELECT pg_drop_replication_slot("+quoteText(c.slot)+")"); err != nil {
			return s, err
		}
	}
	if s.gap != "" && s.newSlot && c.trustSlot {
		if err := c.storeDueSnapshot(); err != nil {
			return s, err
		}
	}
	return s, nil
}

// storeDueSnapshot makes it durable that a snapshot is due, with the first offset of this run. Otherwise a task that
// dies after it has replaced a lost slot would trust the new slot at its next start, and leave the gap open.
func (c *capture) storeDueSnapshot() error {
	if err := c.Put(nil, &offset.Offset{LSN: c.facts.LogEnd, Snapshot: &offset.Progress{}}, 0); err != nil {
		return err
	}
	return c.awaitFirstOffset()
}

// awaitFirstOffset returns once the first offset of this run is durable.
func (c *capture) awaitFirstOffset() error {
	select {
	case <-c.acked:
		return nil
	case <-c.ctx.Done():
		return c.ctx.Err()
	}
}

// begin creates the slot and sends the snapshot, if they are needed. It returns where the stream continues.
func (c *capture) begin(s start) (offset.Offset, error) {
	var exported export
	if s.newSlot || s.from.Snapshot != nil {
		var err error
		if exported, err = c.createSlot(!s.newSlot); err != nil {
			return s.from, err
		}
		defer exported.session.close()
	}
	if err := c.unlockPublication(); err != nil {
		return s.from, err
	}

	if s.newSlot {
		s.from.Commit = exported.lsn
	}
	if !s.from.IsInside() && s.from.LSN != s.from.Commit {
		s.from = offset.Between(s.from.Commit, time.Now().UnixMicro(), s.from.Snapshot)
	}
	attached, err := c.earlierAttachments()
	if err != nil {
		return s.from, err
	}
	c.feedback.confirm(s.from.Commit) // It is the position of the slot or of the stored offset.
	c.task.Go("monitor", func(ctx context.Context) error { return c.monitor(ctx, attached) })
	if err := c.Put(s.definitions, &s.from, 0); err != nil { // With an offset, a later start notices a lost slot.
		return s.from, err
	}
	if s.beginsCopy { // Otherwise the start after a crash could take this run's records for those of an earlier copy.
		if err := c.awaitFirstOffset(); err != nil {
			return s.from, err
		}
	}
	c.noteExactness()
	c.reportCopies(s.from.Snapshot != nil)
	c.reportIgnored()
	c.reportTruncated()
	if s.from.Snapshot == nil {
		return s.from, nil
	}
	return c.sendSnapshot(s, exported)
}

func (c *capture) sendSnapshot(s start, exported export) (offset.Offset, error) {
	rows, err := c.openSnapshot(exported.name, isStreamed, *s.from.Snapshot)
	if err != nil {
		return s.from, err
	}
	defer rows.session.close()
	exported.session.close()
	if !s.newSlot {
		// Rows that an earlier snapshot has sent may have been changed or deleted since.
		if err := c.stream(s.from, exported.lsn, rows.watchKeyless(c.logCatalog())); err != nil {
			return s.from, err
		}
	}
	at := offset.Between(exported.lsn, time.Now().UnixMicro(), s.from.Snapshot)
	if err := rows.read(at); err != nil {
		return at, err
	}
	at.Snapshot = nil

	for _, t := range rows.lockedTables {
		positions, err := c.noteReadPartitions(rows.session, t)
		if err == nil && positions != nil {
			err = c.Put(positions, &at, 0)
		}
		if err != nil {
			return at, err
		}
	}
	return at, nil
}

func (c *capture) newCatalog(s *session) *catalog {
	return &catalog{ctx: c.ctx, session: s, warn: c.warn, strict: c.Strict, builtin: map[uint32]*typeRow{}}
}

// Put implements event.Output.
func (c *capture) Put(records []connect.Record, at *offset.Offset, size int) error {
	at.Incremental = c.backlog
	if c.unstored != nil {
		records, c.unstored = append(c.unstored, records...), nil
	}
	return c.queue.put(c.ctx, c.watchTopics(records, at.Snapshot), at, size)
}

// change replaces the state of a table. The next Put stores the change, if it concerns the offsets.
func (c *capture) change(id string, next tableState) {
	c.unstored = append(c.unstored, c.states.update(id, next)...)
}

// warn implements event.Warn. It is safe for concurrent use.
func (c *capture) warn(message, subject string) {
	if _, done := c.warned.LoadOrStore([2]string{message, subject}, true); !done {
		c.task.Log().Warn(message, "subject", subject)
	}
}
