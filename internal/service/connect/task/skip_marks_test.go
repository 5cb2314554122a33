// SPDX-License-Identifier: Apache-2.0

package task

import (
	"context"
	"errors"
	"slices"
	"testing"

	"gregor/connect"
	"gregor/internal/service/connect/kafkaclient"
	"gregor/internal/service/connect/offsets"
	"gregor/internal/testing/assert"
)

type logRecorder struct{ kafkaclient.SkipRecorder }

func (logRecorder) LogPartition() map[string]any { return map[string]any{"p": "log"} }

// recordingStore has the values of each write that has succeeded.
type recordingStore struct {
	writes  [][]string
	failure error
}

func (*recordingStore) Read(context.Context, string) ([]offsets.Entry, error) { return nil, nil }

func (r *recordingStore) Write(_ context.Context, entries []offsets.Entry) error {
	if r.failure != nil {
		return r.failure
	}
	var values []string
	for _, e := range entries {
		values = append(values, string(e.Value))
	}
	r.writes = append(r.writes, slices.Sorted(slices.Values(values)))
	return nil
}

// senderWithMarks has one mark from the runtime, and one among the positions that Read has returned.
func senderWithMarks(t *testing.T, store *recordingStore) *sender {
	s := &sender{attempt: &attempt{}, changes: offsets.Changes{}}
	s.positions = assert.Must(offsets.Load(t.Context(), store, "c"))
	s.marks.recorder, s.marks.changes = logRecorder{}, offsets.Changes{}
	stage := func(changes offsets.Changes, partition string, offset map[string]any) {
		assert.NoError(t, s.positions.Stage(changes, connect.Position{Partition: map[string]any{"p": partition}, Offset: offset}))
	}

	stage(s.changes, "log", map[string]any{"next": 9})
	stage(s.changes, "removed", nil)
	stage(s.changes, "rejected", map[string]any{"mark": 1})
	stage(s.changes, "too large", nil) // The mark is newer than this removal.
	stage(s.marks.changes, "too large", map[string]any{"mark": 2})
	return s
}

// A crash can store any part of one write.
func TestMarksAreStoredBeforeThePositionBehindThem(t *testing.T) {
	store := &recordingStore{}
	s := senderWithMarks(t, store)
	assert.NoError(t, s.storeSkipMarks(t.Context()))
	assert.NoError(t, s.positions.Commit(t.Context(), s.changes))
	assert.Equal(t, "the writes", store.writes, [][]string{{`{"mark":1}`, `{"mark":2}`}, {"", `{"next":9}`}})
}

func TestNoPositionIsStoredAfterMarksWereLost(t *testing.T) {
	outage := errors.New("the store is down")
	store := &recordingStore{failure: outage}
	s := senderWithMarks(t, store)
	for range 2 {
		assert.Equal(t, "the commit is refused", errors.Is(s.storeSkipMarks(t.Context()), outage), true)
		s.forgetAcknowledged()
		store.failure = nil
	}
}
