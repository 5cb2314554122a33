// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/testing/assert"
)

// The broker registers with this list, so waiting for one disk would keep all the others out of service.
func TestLossesDoNotWaitForAHangingAppend(t *testing.T) {
	t.Parallel()
	disk := vfs.NewFaulty(vfs.NewMem())
	w := begin(t, disk, 1)
	defer w.stop()
	resume := hangInAppend(t, disk, w.topic(1, "t", 1, nil)[0])
	defer resume()

	assert.Equal(t, "the number of losses", len(w.table.Losses()), 0)
}
