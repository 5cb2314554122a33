// SPDX-License-Identifier: Apache-2.0

package store

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"gregor/connect"
	"gregor/internal/testing/assert"
)

type taskWithTopicID struct {
	connect.Task
	id string
}

func (t taskWithTopicID) TopicID(string) string { return t.id }
func (taskWithTopicID) Log() *slog.Logger       { return slog.New(slog.DiscardHandler) }

func claimWithID(t *testing.T, target Store, id string) Store {
	t.Helper()
	s := ByTopicID(target, taskWithTopicID{id: id})
	assert.NoError(t, s.Claim(t.Context(), orders))
	return s
}

func TestTopicsOfOneNameAreKeptApart(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	target := openDirectory(t, root, "sink")
	assert.NoError(t, claimWithID(t, target, "A").Put(t.Context(), object(0, 4), contentOf("old")))
	recreated := claimWithID(t, target, "B")
	wantListing(t, recreated, "")
	wantMarks(t, target, "_topic_ids/orders@B", "B")
	assert.NoError(t, recreated.Put(t.Context(), object(0, 2), contentOf("new")))
	wantFile(t, filepath.Join(root, "day=1", "orders+1+0000+0004.json"), "old")
	wantFile(t, filepath.Join(root, "day=1", "orders@B+1+0000+0002.json"), "new")
	wantListing(t, claimWithID(t, target, "A"), "0..4")

	assert.NoError(t, os.RemoveAll(filepath.Join(root, "_topic_ids", "orders")))
	wantListing(t, claimWithID(t, target, "B"), "0..2")
}

// countedMarks counts the calls of Mark, which fail with err if it is set.
type countedMarks struct {
	Store
	count int
	err   error
}

func (c *countedMarks) Mark(ctx context.Context, dir, name string) error {
	if c.err != nil {
		return c.err
	}
	c.count++
	return c.Store.Mark(ctx, dir, name)
}

func TestMarkIsRenewedHourly(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		target := &countedMarks{Store: openDirectory(t, t.TempDir(), "sink")}
		s := claimWithID(t, target, "A")
		assert.NoError(t, s.Put(t.Context(), object(0, 0), contentOf("x")))
		target.count = 0
		for i, want := range []int{0, 1, 1, 2} {
			time.Sleep(40 * time.Minute)
			assert.NoError(t, s.Put(t.Context(), object(int64(i+1), int64(i+1)), contentOf("x")))
			if target.count != want {
				t.Errorf("%d renewals after %d minutes, want %d", target.count, 40*(i+1), want)
			}
		}
	})
}

func TestNothingIsWrittenWithoutAMark(t *testing.T) {
	t.Parallel()
	target := &countedMarks{Store: openDirectory(t, t.TempDir(), "sink"), err: errors.New("disk full")}
	s := ByTopicID(target, taskWithTopicID{id: "A"})
	wantError(t, "claim", s.Claim(t.Context(), orders), "disk full")
	target.err = nil
	assert.NoError(t, s.Claim(t.Context(), orders))
	target.err = errors.New("disk full")
	wantError(t, "put", s.Put(t.Context(), object(0, 4), contentOf("x")), "disk full")
	wantListing(t, s, "")
}
