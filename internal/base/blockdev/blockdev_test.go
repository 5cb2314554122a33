// SPDX-License-Identifier: Apache-2.0

package blockdev

import (
	"os"
	"runtime"
	"testing"
	"testing/fstest"
	"time"

	"gregor/internal/testing/assert"
)

func TestParseStat(t *testing.T) {
	t.Parallel()
	counted := Counters{Read: 3 * 512, Written: 7 * 512, Busy: 10 * time.Millisecond}
	for line, want := range map[string]Counters{
		"   1  2  3  4  5  6  7  8  9  10  11\n":      counted,
		"1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17\n": counted,
		"1 2 3 4\n":                 {},
		"1 2 x 4 5 6 7 8 9 10 11\n": {},
		"":                          {},
	} {
		got, known := parseStat(line)
		assert.Equal(t, "counters of "+line, got, want)
		assert.Equal(t, "whether there are counters in "+line, known, want == counted)
	}
}

func TestDirectoriesOfOneFileSystemHaveOneDevice(t *testing.T) {
	t.Parallel()
	first, second := Of(assert.Must(os.Stat(t.TempDir()))), Of(assert.Must(os.Stat(t.TempDir())))
	assert.Equal(t, "whether the device is known", first != nil, runtime.GOOS == "linux")
	assert.Equal(t, "whether the devices are the same", first == second, true)

	inMemory := assert.Must(fstest.MapFS{"file": {}}.Stat("file"))
	assert.Equal(t, "whether a file in memory has a device", Of(inMemory) != nil, false)
}
