// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
)

func TestBlocksThatAnEarlierReleasePreallocatedAreFreed(t *testing.T) {
	t.Parallel()
	const segmentBytes = 4 << 20
	config := LogConfig{Create: true, Durable: true, SegmentBytes: segmentBytes}.WithDefaults()
	path := t.TempDir()
	d := openTestDir(t, vfs.OS(), path, Events{})
	for partition := range int32(2) {
		l := assert.Must(d.Open(Name{"t", partition}, testID, config))
		appendAt(t, l, simNow, 3)
		assert.NoError(t, l.Roll())
		appendAt(t, l, simNow, 3)
	}
	assert.NoError(t, d.Close())

	contents := map[string][]byte{}
	for _, file := range assert.Must(filepath.Glob(filepath.Join(path, "t-0", "*.log"))) {
		contents[file] = assert.Must(os.ReadFile(file))
		f := assert.Must(vfs.OS().OpenRW(file))
		assert.NoError(t, f.Preallocate(0, segmentBytes))
		assert.NoError(t, f.Close())
		if n, _ := vfs.AllocatedBytes(assert.Must(os.Stat(file))); n < segmentBytes {
			t.Skipf("the file system reserved %d bytes", n)
		}
	}
	assert.Equal(t, "preallocated segments", len(contents), 2)

	d = openTestDir(t, vfs.OS(), path, Events{})
	other := assert.Must(d.Open(Name{"t", 1}, testID, config))
	assert.Must(d.Open(Name{"t", 0}, testID, config))
	for file, content := range contents {
		await.Until(t, "the blocks are freed", func() (bool, string) {
			d.releasePreallocated()
			n, _ := vfs.AllocatedBytes(assert.Must(os.Stat(file)))
			return n < segmentBytes/4, fmt.Sprintf("%s has %d bytes", file, n)
		})
		assert.Equal(t, "the content of "+file, assert.Must(os.ReadFile(file)), content)
	}
	assert.Equal(t, "the log without such blocks was opened", other.filesOpen.Load(), false)
	assert.NoError(t, d.Close())
}
