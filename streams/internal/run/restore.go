// SPDX-License-Identifier: Apache-2.0

package run

import (
	"bytes"
	"context"
	"fmt"
	"time"

	"gregor/streams/internal/format"
	"gregor/streams/internal/kafka"
	"gregor/streams/internal/member"
	"gregor/streams/internal/plan"
	"gregor/streams/internal/query"
	"gregor/streams/internal/state"
	"gregor/streams/internal/store"
	"gregor/streams/internal/task"
)

// restoreBytes is the memory in which all stores together sort records before they write them.
const restoreBytes = 24 << 20

// changelogReader follows one changelog partition.
type changelogReader struct {
	*kafka.Cursor
	restorer store.Restorer
	unsaved  store.WriteLog // the records from the checkpoint to Next
}

// replica is the state of one task, or of the global tables, in this instance. It belongs to one goroutine.
type replica struct {
	id      member.Task
	role    member.Role
	parts   map[*plan.Store]*part
	cursors []*kafka.Cursor                  // in the changelogs, and then in the sources
	extents map[kafka.Partition]kafka.Extent // nil until the restore begins
	serving bool
	active  // only with the role Active

	// What the error policy has decided outside the task: about refused results and malformed changelog records.
	dropped       map[string]int64 // by reason
	letters       int64
	unsentLetters []task.Output // They wait until the replica is active.

	outage                  kafka.Outage
	retryAt                 time.Time
	restored, restoredBytes int64
	loggedAt, savedAt       time.Time
	loggedLag               int64
}

type part struct {
	*state.Part
	changelog []kafka.Partition
	offer     *query.Offer
	written   kafka.Changelog
}

func (s *session) openReplica(id member.Task, stores []*plan.Store) (*replica, error) {
	r := &replica{id: id, parts: map[*plan.Store]*part{}, dropped: map[string]int64{}, savedAt: time.Now()}
	for _, spec := range stores {
		opened, err := s.db.Part(spec, id.Partition)
		if err != nil {
			return nil, err
		}
		p := &part{Part: opened}
		for index := range s.counts[spec.Changelog] {
			if spec.Global || index == id.Partition {
				p.changelog = append(p.changelog, kafka.Partition{Topic: spec.Changelog, Index: index})
			}
		}
		r.parts[spec] = p
	}
	s.changelogs.Add(int64(len(r.changelogs())))
	return r, nil
}

func (s *session) closeReplica(r *replica) {
	r.suspend()
	s.changelogs.Add(-int64(len(r.changelogs())))
	for _, p := range r.parts {
		p.Close()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.reports, r.id)
}

// suspend stops all activity, and keeps only the committed state.
func (r *replica) suspend() {
	r.stopFetching()
	if r.task != nil {
		r.task.Close()
	}
	for _, p := range r.parts {
		if p.offer != nil {
			p.offer.Withdraw()
		}
	}
	r.active = active{}
	r.extents = nil
	r.serving = false
}

func (r *replica) stopFetching() {
	for _, c := range r.cursors {
		c.Deliver = nil
	}
	r.cursors = nil
}

func (r *replica) changelogs() (all []kafka.Partition) {
	for _, p := range r.parts {
		all = append(all, p.changelog...)
	}
	return all
}

func (r *replica) follow(p kafka.Partition, from int64) *kafka.Cursor {
	c := &kafka.Cursor{Partition: p, TopicID: r.extents[p].TopicID, Next: from, End: r.extents[p].End}
	r.cursors = append(r.cursors, c)
	return c
}

// complete reports whether the replica has all that its changelogs had when the restore began.
func (r *replica) complete() bool {
	for _, c := range r.cursors {
		if c.Next < r.extents[c.Partition].End {
			return false
		}
	}
	return r.extents != nil
}

func (s *session) serve(r *replica, standby bool) {
	for spec, p := range r.parts {
		p.offer = s.local.Offer(spec, r.id.Partition, p.Reader, standby)
	}
	r.serving = true
}

// restore begins to read the changelogs, from the checkpoints if those are valid.
func (s *session) restore(ctx context.Context, r *replica) error {
	b := s.db.Batch()
	for spec, p := range r.parts {
		if spec.Unlogged {
			if r.role == member.Active && !task.KnowsStore(spec, r.committed) {
				b.Add(p.Part).DeleteRange(nil, nil) // It is from before a reset, or was never committed.
			}
			continue
		}
		source := fmt.Sprintf("%s %x %s", spec.Changelog, r.extents[p.changelog[0]].TopicID, spec.Layout.ID())
		if why := s.obsolete(ctx, p, source, r.extents); why != "" {
			if p.Source != "" {
				s.config.Log.Warn("discarding local state; the store gets what its changelog has", "task", r.name(), "store", spec.Name, "reason", why)
				b.Add(p.Part).DeleteRange(nil, nil)
			}
			p.Checkpoint = state.Checkpoint{Source: source, Offsets: map[int32]int64{}, Current: time.Now()}
		}
		for _, from := range p.changelog {
			p.Offsets[from.Index] = max(p.Offsets[from.Index], r.extents[from].Start)
			c := &changelogReader{Cursor: r.follow(from, p.Offsets[from.Index]), restorer: store.Restorer{Layout: spec.Layout}}
			c.Deliver = func(batches []format.Records) error { return s.apply(r, p, c, batches) }
			if spec.ExpiresByStreamTime() {
				c.OutOfRange = r.restoreAgain
			}
		}
	}
	r.loggedAt, r.loggedLag = time.Now(), r.lag()
	return b.Commit()
}

// restoreAgain is for a replica that the deletion of expired windows has overtaken, which on a replay takes only moments.
// A rollback of the instance would make its other tasks repeat records.
func (r *replica) restoreAgain() {
	r.suspend()
	r.retryAt = time.Now().Add(idleTime)
}

// obsolete says why a part cannot be brought up to date, or returns "".
func (s *session) obsolete(ctx context.Context, p *part, source string, extents map[kafka.Partition]kafka.Extent) string {
	if p.Source != source {
		return "the changelog was recreated, or the kind of store has changed"
	}
	for _, from := range p.changelog {
		switch at, e := p.Offsets[from.Index], extents[from]; {
		case at < e.Start || at > e.End:
			return "its position is not in the changelog"
		case at < e.End && time.Since(p.Current).Milliseconds() > s.client.TombstoneRetention(ctx, from.Topic):
			return "it is older than delete.retention.ms, and may have missed deletions"
		}
	}
	return ""
}

func (s *session) apply(r *replica, p *part, c *changelogReader, batches []format.Records) error {
	if s.config.MaxTimeAhead > 0 {
		c.restorer.Horizon = time.Now().Add(s.config.MaxTimeAhead).UnixMilli()
	}
	for _, b := range batches {
		for record := (format.Record{}); b.Next(&record); r.restored++ {
			if err := c.restorer.Apply(&c.unsaved, record.Key, record.Value, record.Time); err != nil {
				if err := s.skipMalformed(r, c.Partition, record, err); err != nil {
					return err
				}
			}
			r.restoredBytes += int64(len(record.Key) + len(record.Value))
		}
	}
	caughtUp := c.Next >= min(c.End, r.extents[c.Partition].End)
	if c.Next != p.Offsets[c.Index] && (caughtUp || c.unsaved.Size()*s.changelogs.Load() > restoreBytes) {
		b := s.db.Batch()
		c.unsaved.Drain(b.Add(p.Part))
		p.Offsets[c.Index] = c.Next
		if err := b.Commit(); err != nil {
			return err
		}
	}
	if r.serving && c.Next >= c.End {
		p.Current = time.Now()
		p.offer.CaughtUp(p.Current)
	}
	return nil
}

// skipMalformed applies the error policy to a changelog record that cannot be restored. No retry can repair it.
func (s *session) skipMalformed(r *replica, p kafka.Partition, record format.Record, cause error) error {
	const maxLetters = 1000 // More than these do not look like single accidents, and would have to stay in memory.
	f := task.Failure{
		Stage: task.Decoding, Origin: task.Origin{Topic: p.Topic, Partition: p.Index, Offset: record.Offset},
		Key: bytes.Clone(record.Key), Value: bytes.Clone(record.Value), Time: time.UnixMilli(record.Time).UTC(), Attempt: 1,
		Err: fmt.Errorf("%w: if the kind of store has changed, give it a new name", cause),
	}
	verdict, err := s.policy().Judge(f)
	switch {
	case err != nil:
		return err
	case verdict == task.Drop:
		r.dropped[task.Failed]++
	case verdict == task.DeadLetter && len(r.unsentLetters) < maxLetters:
		r.unsentLetters = append(r.unsentLetters, f.Letter(s.config.DeadLetter))
	default:
		return f
	}
	return nil
}

// refresh saves the checkpoints now and then, so that a store without changes does not count as old.
func (s *session) refresh(r *replica) error {
	if !r.serving || time.Since(r.savedAt) < maintainEvery {
		return nil
	}
	b := s.db.Batch()
	for _, p := range r.parts {
		b.Add(p.Part)
		if r.task != nil {
			p.Current = time.Now()
		}
	}
	r.savedAt = time.Now()
	return b.Commit()
}
