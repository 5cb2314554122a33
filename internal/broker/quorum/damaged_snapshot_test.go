// SPDX-License-Identifier: Apache-2.0

package quorum

import (
	"path/filepath"
	"testing"
	"testing/synctest"
)

// TestSpoiledSnapshot: a bit flips in the leader's snapshot, and a voter that
// was away needs it. The voter must not fall over it, but gets another that the
// leader writes.
func TestSpoiledSnapshot(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		tr := newTrio(t)
		lead, away := tr.leaveBehind(t, 30, 10)
		names := snapshotFiles(t, lead.fs)
		flip(t, lead.fs, filepath.Join(simDir, names[len(names)-1]), 200)
		tr.start(away)
		tr.everywhere("f29")
		if err := away.node.Status().Err; err != nil {
			t.Errorf("the voter that was away stopped: %v", err)
		}
		tr.close()
	})
}
