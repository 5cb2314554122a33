// SPDX-License-Identifier: Apache-2.0

package sizing

import (
	"fmt"
	"os"
	"runtime"
	"testing"

	"gregor/internal/base/memory"
	"gregor/internal/testing/assert"
)

func TestABufferFollowsTheLimit(t *testing.T) {
	for limitMiB, wantMiB := range map[int64]int64{256: 8, 1 << 10: 32, 2 << 10: 64, 8 << 10: 64, 16 << 10: 127, 1 << 20: 8183} {
		got := scaled(64<<20, memory.Services.ShareOf(limitMiB<<20))
		assert.Equal(t, fmt.Sprintf("MiB for a usual 64 with a limit of %d MiB", limitMiB), got>>20, wantMiB)
	}
	assert.Equal(t, "a usual 2 in 256 MiB", scaled(2, memory.Services.ShareOf(256<<20)), 1)
}

func TestAProcessIsCountedUntilStop(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux tells the memory of a process")
	}

	stop := CountProcess(memory.Java, os.Getpid())
	if held := memory.Process().Held()[memory.Java]; held < 100<<10 || held > 1<<30 {
		t.Errorf("this process is counted with %d bytes, want a few MiB", held)
	}
	stop()
	assert.Equal(t, "bytes after stop", memory.Process().Held()[memory.Java], 0)
}
