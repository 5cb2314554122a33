// SPDX-License-Identifier: Apache-2.0

package journal

import (
	"errors"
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
	assert.NoError(t, errors.Join(tracker.NoteWritten(write(t, j, "b", "c", "d")), tracker.SyncProgress(), tracker.Close()))
	return mem
}

func TestABindingMatchesOnlyAJournalWithAllItsCommits(t *testing.T) {
	t.Parallel()
	mem := bound(t)
	salt := assert.Must(ReadBinding(mem, testLogDir)).Salt
	for name, x := range map[string]struct {
		binding Binding
		id      [16]byte
		problem string
		usable  bool
	}{
		"the same commits":       {Binding{Needed, testPath, salt, 2, 5}, testID, "", true},
		"lost progress":          {Binding{Needed, testPath, salt, 2, 3}, testID, "", true},
		"an older journal":       {Binding{Needed, testPath, salt, 2, 7}, testID, "lacks the last 2 of 6 commits", true},
		"an older log directory": {Binding{Needed, testPath, salt, 1, 2}, testID, "is newer than the log directory", false},
		"another run":            {Binding{Needed, testPath, salt + 1, 2, 5}, testID, "is from another run", false},
		"another log directory":  {Binding{Needed, testPath, salt, 2, 5}, [16]byte{8}, "belongs to another", false},
		"no journal":             {Binding{Needed, "/elsewhere", salt, 2, 5}, testID, "is missing or empty", false},
	} {
		m := x.binding.Compare(mem, testLogDir, x.binding.Path, x.id)
		if !strings.Contains(m.Problem, x.problem) || (m.Problem == "") != (x.problem == "") || m.Usable != x.usable {
			t.Errorf("%s: got %+v, want the problem %q and Usable=%t", name, m, x.problem, x.usable)
		}
	}
}

func TestDamagedProgressIsIgnoredButADamagedBindingIsNot(t *testing.T) {
	t.Parallel()
	mem := bound(t)
	assert.Equal(t, "Next from the progress", assert.Must(ReadBinding(mem, testLogDir)).Next, 5)

	flip(t, mem, "../"+progressName, 10)
	assert.Equal(t, "Next from the checkpoint", assert.Must(ReadBinding(mem, testLogDir)).Next, 2)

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
