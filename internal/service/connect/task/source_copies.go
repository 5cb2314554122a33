// SPDX-License-Identifier: Apache-2.0

package task

import (
	"context"
	"maps"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/connect"
	"gregor/internal/service/connect/kafkaclient"
	"gregor/internal/service/connect/offsets"
	"gregor/internal/service/connect/tablesink"
)

// This file has what the runtime does for a source that keeps exact copies of tables.

var _ tablesink.SourceRuntime = (*attempt)(nil)

// SetSourceReport implements tablesink.SourceRuntime.
func (a *attempt) SetSourceReport(r tablesink.SourceReport) { a.stats.sourceReport.Store(&r) }

// skipMarks holds the positions by which a source remembers its skipped records, until the next
// commit. The reader and the sender both skip records, so the type is safe for concurrent use.
type skipMarks struct {
	// recorder is nil if the source does not ask for its skipped records.
	recorder kafkaclient.SkipRecorder
	// failure is set once marks could not be stored. It refuses the last commit of the failing task,
	// which would move the position past those marks. Only the sender uses it.
	failure error

	mu      sync.Mutex
	changes offsets.Changes
}

// skip is tolerate for a record that Read has returned.
func (s *sender) skip(l letter, cause error) error {
	if err := s.tolerate(l, cause); err != nil || s.marks.recorder == nil {
		return err
	}
	mark := s.marks.recorder.Skipped(l.record.Topic)
	if mark == nil {
		return nil
	}

	s.marks.mu.Lock()
	defer s.marks.mu.Unlock()
	if s.marks.changes == nil {
		s.marks.changes = offsets.Changes{}
	}
	return s.positions.Stage(s.marks.changes, *mark)
}

// storeSkipMarks precedes the commit of s.changes. Without a transaction, the positions of one commit
// are not stored atomically. So the marks, and all else that the source has noted, get a commit of
// their own before the source's position in its log moves and before any offset is removed.
func (s *sender) storeSkipMarks(ctx context.Context) error {
	if s.marks.recorder == nil || s.marks.failure != nil {
		return s.marks.failure
	}

	s.marks.mu.Lock()
	maps.Copy(s.changes, s.marks.changes)
	s.marks.changes = nil
	s.marks.mu.Unlock()
	if s.boundary != "" {
		return nil
	}

	ofLog := offsets.Changes{}
	if err := s.positions.Stage(ofLog, connect.Position{Partition: s.marks.recorder.LogPartition()}); err != nil {
		return err
	}

	notes := offsets.Changes{}
	for key, value := range s.changes {
		if _, isOfLog := ofLog[key]; !isOfLog && value != nil {
			notes[key] = value
		}
	}
	s.marks.failure = s.positions.Commit(ctx, notes)
	if s.marks.failure != nil {
		return s.marks.failure
	}
	maps.DeleteFunc(s.changes, func(key string, _ []byte) bool { return notes[key] != nil })
	return nil
}

// amendOffsets stores what a source notes about a request to alter its offsets, and returns the
// positions that remain to be stored.
func (c *configured) amendOffsets(ctx context.Context, o connectorOffsets, requested []connect.Position) ([]connect.Position, error) {
	if !isConnector(c.plugin) {
		return requested, nil
	}
	amender, ok := c.newConnector().(kafkaclient.OffsetAmender)
	if !ok {
		return requested, nil
	}

	stored, err := o.Positions()
	if err != nil {
		return requested, nil //nolint:nilerr // An offset that cannot be read must stay replaceable.
	}
	notes := amender.AmendOffsets(c.config, stored, requested)
	return append(requested, notes...), o.alter(ctx, notes)
}

// admitShrunk follows an error of admit, which it returns unless the record is too large and the
// source has a smaller form of it.
func (r *reader) admitShrunk(in *connect.Record, out *kgo.Record, refusal error) (keep bool, _ error) {
	shrinker, canShrink := r.source.(kafkaclient.Shrinker)
	if !canShrink || r.target == nil || fits(out, r.target.maxBytes) {
		return false, refusal
	}
	smaller, isSmaller := shrinker.Shrink(*in)
	if !isSmaller {
		return false, refusal
	}

	keep, err := r.chain.encode(&smaller, out)
	if !keep {
		return false, err
	}
	return true, r.admit(out)
}
