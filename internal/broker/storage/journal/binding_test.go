// SPDX-License-Identifier: Apache-2.0

package journal

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/testing/assert"
)

const testLogDir = "/data"

// bound returns a file system with a journal of four commits, of which the log directory needs the last three.
func bound(t *testing.T) vfs.FS {
	t.Helper()
	mem := vfs.NewMem()
	j := create(t, mem, testPath)
	tracker := assert.Must(j.Bind(testLogDir))

	first := write(t, j, "a")
	assert.NoError(t, errors.Join(tracker.NoteWritten(first), tracker.NoteCheckpoint(first), j.Retire(first)))
	assert.NoError(t, errors.Join(tracker.NoteWritten(write(t, j, "b", "c", "d")), tracker.Close()))
	return mem
}

func TestABindingMatchesOnlyAJournalWithAllItsCommits(t *testing.T) {
	t.Parallel()
	mem := bound(t)
	salt := assert.Must(ReadBinding(mem, testLogDir)).Salt
	needs := func(path string, salt, first, next uint64) Binding {
		return Binding{State: Needed, Path: path, Salt: salt, First: first, Next: next}
	}
	for name, x := range map[string]struct {
		binding Binding
		id      [16]byte
		problem string
		usable  bool
	}{
		"the same commits":         {needs(testPath, salt, 2, 5), testID, "", true},
		"an unacknowledged commit": {needs(testPath, salt, 2, 4), testID, "", true},
		"one after a failed write": {needs(testPath, salt, 4, 3), testID, "", true},
		"two unknown commits":      {needs(testPath, salt, 2, 3), testID, "is newer than the log directory", false},
		"an older journal":         {needs(testPath, salt, 2, 7), testID, "lacks the last 2 of 6 commits", true},
		"an older log directory":   {needs(testPath, salt, 1, 2), testID, "is newer than the log directory", false},
		"another run":              {needs(testPath, salt+1, 2, 5), testID, "is from another run", false},
		"another log directory":    {needs(testPath, salt, 2, 5), [16]byte{8}, "belongs to another", false},
		"no journal":               {needs("/elsewhere", salt, 2, 5), testID, "is missing or empty", false},
	} {
		m := x.binding.Compare(mem, x.binding.Path, x.id)
		if !strings.Contains(m.Problem, x.problem) || (m.Problem == "") != (x.problem == "") || m.Usable != x.usable {
			t.Errorf("%s: got %+v, want the problem %q and Usable=%t", name, m, x.problem, x.usable)
		}
	}
}

func TestDamageToTheProgressOrTheBindingIsReported(t *testing.T) {
	t.Parallel()
	mem := bound(t)
	assert.Equal(t, "Next from the progress", assert.Must(ReadBinding(mem, testLogDir)).Next, 5)

	flip(t, mem, "../"+progressName, 10)
	b := assert.Must(ReadBinding(mem, testLogDir))
	assert.Equal(t, "Next from the checkpoint", b.Next, 2)
	if m := b.Compare(mem, testPath, testID); !strings.Contains(m.Problem, progressName) || !m.Usable {
		t.Errorf("with damaged progress: got %+v, want a usable journal and a problem that names the file", m)
	}

	flip(t, mem, "../"+bindingName, 20)
	_, err := ReadBinding(mem, testLogDir)
	assert.Equal(t, "the binding counts as missing", errors.Is(err, ErrNoBinding), true)
}

func TestAJournalIsNeededUntilItsBindingIsReleased(t *testing.T) {
	t.Parallel()
	mem := bound(t)
	b := assert.Must(ReadBinding(mem, testLogDir))
	assert.Equal(t, "owned and needed", b.Owns(mem, testPath) && b.IsNeededByOrigin(mem, testPath), true)

	b.State = Released
	assert.NoError(t, b.Update(mem, testLogDir))
	assert.Equal(t, "needed after the release", b.IsNeededByOrigin(mem, testPath), false)

	assert.NoError(t, RemoveBinding(mem, testLogDir))
	for _, e := range assert.Must(mem.List(testLogDir)) {
		assert.Equal(t, e.Name()+" is a file of the binding", strings.HasPrefix(e.Name(), "gregor-journal-"), false)
	}
}

// Format version 8 synced the progress once a second, so a power cut could leave it many commits behind.
func TestTheProgressOfAnOldBindingMayLag(t *testing.T) {
	t.Parallel()
	mem := bound(t)
	current := assert.Must(ReadBinding(mem, testLogDir))
	assert.NoError(t, vfs.WriteFileAtomic(mem, filepath.Join(testLogDir, progressName), appendProgress(nil, current.Salt, 2)))
	assert.Equal(t, "problem with the current format",
		assert.Must(ReadBinding(mem, testLogDir)).Compare(mem, testPath, testID).Problem, newerThanLogDir)

	content := assert.Must(vfs.ReadFile(mem, filepath.Join(testLogDir, bindingName)))
	copy(content, "GJB1")
	const sumAt = bindingPathFrom - 4
	binary.BigEndian.PutUint32(content[sumAt:], crc32.Checksum(slices.Concat(content[:sumAt], content[bindingPathFrom:]), castagnoli))
	assert.NoError(t, vfs.WriteFileAtomic(mem, filepath.Join(testLogDir, bindingName), content))

	assert.Equal(t, "match with the old format",
		assert.Must(ReadBinding(mem, testLogDir)).Compare(mem, testPath, testID), Match{Path: testPath, Usable: true, Next: 5})
}
