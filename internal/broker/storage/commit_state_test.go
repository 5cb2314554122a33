// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"io"
	"strings"
	"testing"

	"gregor/internal/broker/storage/segment"
	"gregor/internal/testing/assert"
)

// commitStateAfter applies events, which are separated by commas, to the state of a log that has nothing to commit.
func commitStateAfter(events string) *commitState {
	c := &commitState{}
	s := segment.Open(&segment.Config{}, "/t-0", segment.Known{})
	apply := map[string]func(){
		"append":           func() { c.appended(s, 100) },
		"roll":             c.rolled,
		"seal":             func() { c.forget(s) },
		"commit":           func() { c.commitBegins(false) },
		"large commit":     func() { c.commitBegins(true) },
		"synced":           c.commitEnded,
		"entries dropped":  c.entriesDropped,
		"truncation":       func() { c.truncationBegins(); c.truncatesTo(5) },
		"truncated":        func() { c.written(s); c.truncationEnded(nil) },
		"truncation fails": func() { c.truncationEnded(io.ErrShortWrite) },
		"removal":          func() { c.removed = true },
	}
	for event := range strings.SplitSeq(events, ", ") {
		apply[event]()
	}
	return c
}

func TestWhenACommitIsDueAndDirect(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		events string
		due    bool
		why    directReason
	}{
		{"append", true, journalSuffices},
		{"append, commit", false, journalSuffices},
		{"append, seal", false, journalSuffices},
		{"append, large commit, synced, append", true, bytesUncovered},
		{"append, commit, entries dropped", false, journalSuffices},
		{"append, commit, append, entries dropped", true, bytesUncovered},
		{"roll", true, namesNotDurable},
		{"roll, commit, append", true, namesNotDurable},
		{"roll, commit, synced, append", true, journalSuffices},
		{"append, truncation", false, logTruncating},
		{"truncation, truncated", true, bytesUncovered},
		{"truncation, truncated, commit, synced, append", true, journalSuffices},
		{"truncation, truncation fails", true, namesNotDurable},
		{"append, removal", true, logRemoved},
	} {
		state := commitStateAfter(c.events)
		assert.Equal(t, "whether a commit is due after "+c.events, state.due(), c.due)
		assert.Equal(t, "why it is direct after "+c.events, state.whyDirect(), c.why)
	}
}

func TestWhichCommitsMayRaiseTheFlushedEnd(t *testing.T) {
	t.Parallel()
	for events, want := range map[string]bool{"append, roll": true, "truncation": false, "truncation, truncated": false, "removal": false} {
		assert.Equal(t, "whether a commit counts that began before "+events, commitStateAfter(events).unchangedSince(0), want)
	}
}
