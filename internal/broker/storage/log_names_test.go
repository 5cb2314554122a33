// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"errors"
	"sync"
	"syscall"
	"testing"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/testing/assert"
)

var (
	ignoringCase = vfs.Rules{NameRules: vfs.NameRules{IgnoresCase: true}}
	creating     = LogConfig{Create: true, Durable: true}.WithDefaults()
)

func wantNameError(t *testing.T, what string, err error, other Name) {
	t.Helper()
	if e, ok := errors.AsType[*NameError](err); !ok || e.Other != other {
		t.Fatalf("%s: %v; want a NameError with the other log %v", what, err, other)
	}
}

func TestANameInAnotherCaseLeavesTheLogAlone(t *testing.T) {
	t.Parallel()
	mem, lower, upper := vfs.NewMemWith(ignoringCase), Name{"t", 0}, Name{"T", 0}
	d, l := openOne(t, mem, creating)
	appendAt(t, l, simNow, 3)

	for range 2 { // In the second round, the log is on disk and is not open.
		_, err := d.Open(upper, [16]byte{7}, creating)
		wantNameError(t, "create", err, lower)
		_, err = d.OpenFuture(upper, [16]byte{7}, creating)
		wantNameError(t, "move", err, lower)
		assert.Equal(t, "topic id", assert.Must(d.TopicID(upper)), [16]byte{})
		assert.Equal(t, "set aside", assert.Must(d.SetAside(upper, [16]byte{7})), "")
		assert.Equal(t, "nothing to delete", errors.Is(d.Delete(upper), ErrNotFound), true)
		assert.NoError(t, d.Close())
		d = openTestDir(t, mem, "/data", Events{})
	}
	assert.Equal(t, "end", assert.Must(d.Open(lower, testID, creating)).End(), 3)

	assert.NoError(t, d.Delete(lower))
	assert.Equal(t, "end of the new log", assert.Must(d.Open(upper, [16]byte{7}, creating)).End(), 0)
	assert.NoError(t, d.Close())
}

func TestAMoveAndAKeptLogDoNotTakeANameInAnotherCase(t *testing.T) {
	t.Parallel()
	d, l := openOne(t, vfs.NewMemWith(ignoringCase), creating)
	kept := assert.Must(l.Keep(nil, time.Now()))
	moving := assert.Must(d.OpenFuture(Name{"t", 0}, [16]byte{8}, creating))
	assert.Must(d.Open(Name{"T", 0}, [16]byte{7}, creating))

	wantNameError(t, "end of the move", moving.renameToFinal(), Name{"T", 0})
	_, err := d.OpenKept(kept, Name{"t", 0}, creating)
	wantNameError(t, "kept log", err, Name{"T", 0})
	assert.NoError(t, d.Close())
}

func TestNamesThatDifferInCaseAreCreatedTogether(t *testing.T) {
	t.Parallel()
	for rules, want := range map[vfs.Rules]int{{}: 4, ignoringCase: 1} {
		d := openTestDir(t, vfs.NewMemWith(rules), "/data", Events{})
		var creations sync.WaitGroup
		for i, topic := range []string{"ab", "Ab", "aB", "AB"} {
			creations.Go(func() { _, _ = d.Open(Name{topic, 0}, [16]byte{1, byte(i)}, creating) })
		}
		creations.Wait()
		assert.Equal(t, "logs", len(d.Logs()), want)
		assert.NoError(t, d.Close())
	}
}

func TestCreationLeavesUnknownFilesAlone(t *testing.T) {
	t.Parallel()
	for file, content := range map[string]string{
		"00000000000000000000.log": "records",
		"00000000000000000007.log": "records",
		partitionMetaName:          partitionMetaVersion + encodeID([16]byte{7}),
	} {
		mem, path := vfs.NewMem(), "/data/t-0/"+file
		d := openTestDir(t, mem, "/data", Events{})
		assert.NoError(t, mem.MkdirAll("/data/t-0"))
		assert.NoError(t, vfs.WriteFileAtomic(mem, path, []byte(content)))

		_, err := d.Open(Name{"t", 0}, testID, creating)
		wantNameError(t, file, err, Name{})
		assert.Equal(t, file, string(assert.Must(vfs.ReadFile(mem, path))), content)
		assert.NoError(t, d.Close())
	}
}

func TestCreationAcceptsTheFilesOfTheQuorum(t *testing.T) {
	t.Parallel()
	mem := vfs.NewMem()
	d := openTestDir(t, mem, "/data", Events{})
	assert.NoError(t, mem.MkdirAll("/data/t-0"))
	for _, file := range []string{"gregor-quorum-state", "00000000000000000009.gregor-snapshot"} {
		assert.NoError(t, vfs.WriteFileAtomic(mem, "/data/t-0/"+file, []byte("state")))
	}

	_, err := d.Open(Name{"t", 0}, testID, creating)
	assert.NoError(t, errors.Join(err, d.Close()))
}

func TestAFailedCreationLeavesTheNameFree(t *testing.T) {
	t.Parallel()
	disk := vfs.NewFaulty(vfs.NewMemWith(ignoringCase))
	d := openTestDir(t, disk, "/data", Events{})
	lift := disk.Add(vfs.Rule{Ops: vfs.OpCreate, Path: "*.log", Err: syscall.ENOSPC})
	_, err := d.Open(Name{"t", 0}, testID, creating)
	assert.Equal(t, "no space", errors.Is(err, ErrNoSpace), true)

	lift()
	_, err = d.Open(Name{"T", 0}, [16]byte{7}, creating)
	assert.NoError(t, errors.Join(err, d.Close()))
}

func TestAReservedNameLeavesTheDirectoryOnline(t *testing.T) {
	t.Parallel()
	for _, reserves := range []bool{false, true} {
		d := openTestDir(t, vfs.NewMemWith(vfs.Rules{NameRules: vfs.NameRules{ReservesDevices: reserves}}), "/data", Events{})
		for _, topic := range []string{"con.orders", "AUX.events"} {
			_, err := d.Open(Name{topic, 0}, testID, creating)
			_, refused := errors.AsType[*NameError](err)
			assert.Equal(t, topic+" is refused", refused, reserves)
		}
		_, err := d.Open(Name{"con", 0}, [16]byte{7}, creating)
		assert.NoError(t, errors.Join(err, d.Err(), d.Close()))
	}
}
