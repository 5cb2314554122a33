// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/testing/assert"
)

// A crash between the writes of the three checkpoints can leave a deleted log in the last one alone.
func TestANewLogDoesNotGetTheStartOffsetOfADeletedOne(t *testing.T) {
	inJournalled(t, func(t *testing.T, j *journalled) {
		assert.NoError(j.t, j.d.Close())
		assert.NoError(j.t, vfs.WriteFileAtomic(j.mem, "/data/"+startOffsetName, []byte("0\n1\nt 1 15\n")))
		start := func() int64 {
			t.Helper()
			assert.NoError(j.t, j.open())
			l, err := j.d.Open(Name{"t", 1}, testID, LogConfig{Create: true}.WithDefaults())
			assert.NoError(j.t, err)
			for l.End() < 20 {
				_, err := l.Append(testBatch(1, 1, 100), Append{})
				assert.NoError(j.t, err)
			}
			return l.Start()
		}
		start()
		j.d.Abandon()
		if got := start(); got != 0 {
			t.Fatalf("after a kill the new log starts at %d, want 0", got)
		}
	})
}
