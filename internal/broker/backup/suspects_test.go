// SPDX-License-Identifier: Apache-2.0

package backup

import (
	"testing"

	"gregor/internal/base/objstore"
	"gregor/internal/testing/assert"
)

func TestSuspectsReachTheNextDriver(t *testing.T) {
	t.Parallel()
	const key = "c/topic/0/d/object"
	r := newDriverRig(t, true)
	inherited := func() map[string][]string {
		next := &suspects{store: r.backupStore, noted: map[string]bool{}}
		assert.NoError(t, next.load(t.Context(), "c"))
		return next.byPartition()
	}

	r.store.putErr = objstore.ErrDenied
	r.suspect(t.Context(), key, "other/topic/0/d/object")
	assert.Equal(t, "suspects without a note", r.suspects.keys(), []string{key})

	r.store.putErr = nil
	assert.Equal(t, "new at its next check", r.suspects.add(t.Context(), key), false)
	assert.Equal(t, "inherited suspects", inherited(), map[string][]string{"c/topic/0/": {key}})

	r.suspects.remove(t.Context(), key)
	assert.Equal(t, "inherited suspects after a repair", len(inherited()), 0)
}
