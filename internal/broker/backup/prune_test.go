// SPDX-License-Identifier: Apache-2.0

package backup

import (
	"testing"

	"gregor/internal/broker/meta"
	tierplan "gregor/internal/broker/tier/plan"
	"gregor/internal/testing/assert"
)

func TestFilesAreNeededHeldOrPruned(t *testing.T) {
	t.Parallel()
	shared, held := meta.ObjectName{Nonce: 1}, meta.ObjectName{Nonce: 2}
	recent, expired := meta.ObjectName{Nonce: 3}, meta.ObjectName{Nonce: 4}
	file := tierplan.FormatName
	listed := map[string]int64{file(shared): 1, file(held): 10, file(recent): 100, file(expired): 1000, "notes.txt": 10000}
	x := &inspection{needed: map[meta.ObjectName]bool{shared: true, held: true}}
	live := map[meta.ObjectName]bool{shared: true, recent: true}

	assert.Equal(t, "usage", x.measure(live, listed), usage{stored: 11, held: 10})
	assert.Equal(t, "files to delete", x.unneeded(listed, live), []string{file(expired)})
}
