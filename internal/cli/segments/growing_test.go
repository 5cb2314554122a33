// SPDX-License-Identifier: Apache-2.0

package segments

import (
	"os"
	"path/filepath"
	"testing"

	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

// onProgress runs whenever the check has read something.
type onProgress func() error

func (do onProgress) Write(b []byte) (int, error) { return len(b), do() }

func TestASegmentThatGrowsWithinABatchIsNotDamaged(t *testing.T) {
	t.Parallel()
	var content []byte
	for offset := range int64(3) {
		b := batch.NewBuilder(batch.None)
		b.SetBaseOffset(offset)
		b.Append(1, nil, make([]byte, 200))
		content = append(content, assert.Must(b.Bytes())...)
	}

	path := filepath.Join(t.TempDir(), "00000000000000000000.log")
	for _, size := range []int{len(content)/3 + 10, len(content) / 2} {
		assert.NoError(t, os.WriteFile(path, content[:size], 0o600))
		damage, err := verifySegment(path, -1, onProgress(func() error { return os.WriteFile(path, content, 0o600) }))
		if err != nil || len(damage) > 0 {
			t.Errorf("a file of %d bytes at first has the damage %v (%v), want none", size, damage, err)
		}
	}
}
