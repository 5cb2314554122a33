// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"testing"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/storage"
	"gregor/internal/testing/assert"
)

// The step of a stalled disk may end while Apply changes the state of the same replica.
func TestOverlappingChangesOfAReplicaWithoutALogBothApply(t *testing.T) {
	t.Parallel()
	p, o := &Partition{table: &Table{}}, &opening{err: storage.ErrNoSpace}
	p.logless.Store(&logless{missingDir: meta.UUID{1}, foundIn: "/other"})

	hasStepEnded := false
	p.changeLogless(func(s *logless) {
		if !hasStepEnded {
			hasStepEnded = true
			p.noteOpened(o, nil)
		}
		s.missingDir, s.foundIn = meta.UUID{}, ""
	})
	assert.Equal(t, "the state after both changes", p.whyNoLog(), logless{pending: pendingOpen{opening: o}, err: storage.ErrNoSpace})

	o.err = nil
	p.noteOpened(o, nil)
	assert.Equal(t, "the state of a replica that has its log", p.logless.Load(), nil)
}
