// SPDX-License-Identifier: Apache-2.0

package journal

import (
	"testing"

	"gregor/internal/base/blockdev"
	"gregor/internal/base/vfs"
	"gregor/internal/testing/assert"
)

func TestOnlyACopiedJournalAfterARebootIsRejected(t *testing.T) {
	t.Parallel()
	data, journal, other := blockdev.Identity{"serial": "a"}, blockdev.Identity{"serial": "b"}, blockdev.Identity{"serial": "c"}
	noted := originals{1, "first boot", data, journal}
	for name, x := range map[string]struct {
		found    originals
		rejected bool
	}{
		"the originals after a reboot": {originals{1, "second boot", data, journal}, false},
		"a copy after a reboot":        {originals{1, "second boot", data, other}, true},
		"a copy after an unknown boot": {originals{1, "", data, other}, true},
		"a copy after a kill":          {originals{1, "first boot", data, other}, false},
		"copies of both disks":         {originals{1, "second boot", other, other}, false},
		"other attributes":             {originals{1, "second boot", data, blockdev.Identity{"wwid": "c"}}, false},
		"another binding":              {originals{2, "second boot", data, other}, false},
	} {
		assert.Equal(t, name, noted.rejects(x.found), x.rejected)
	}
}

func TestDamagedOriginalsAreAProblem(t *testing.T) {
	t.Parallel()
	fsys, logDir, b := vfs.OS(), t.TempDir(), Binding{Path: t.TempDir(), Salt: 1}
	assert.Equal(t, "the problem without the file", b.copyProblem(fsys, logDir, b.Path), "")
	assert.NoError(t, b.noteOriginals(fsys, logDir))
	assert.Equal(t, "the problem with the file", b.copyProblem(fsys, logDir, b.Path), "")
	assert.NoError(t, vfs.WriteFileAtomic(fsys, logDir+"/"+originalsName, []byte("{")))
	assert.Equal(t, "a damaged file is a problem", b.copyProblem(fsys, logDir, b.Path) != "", true)
}
