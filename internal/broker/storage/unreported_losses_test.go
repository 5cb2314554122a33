// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"errors"
	"fmt"
	"sync/atomic"
	"syscall"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/testing/assert"
)

const onlySegment = "/data/t-0/00000000000000000000.log"

// startBroker opens the directory of a broker with the log t-0. The directory is nil if it does not open.
func startBroker(fsys vfs.FS, isDurable bool) (*Dir, *Log, error) {
	d, err := OpenDir(DirConfig{FS: fsys, Path: "/data", NodeID: 1, ClusterID: "c", ReportsLosses: true})
	if err != nil {
		return nil, nil, err
	}
	l, err := d.Open(Name{"t", 0}, testID, LogConfig{Create: true, Durable: isDurable}.WithDefaults())
	if err == nil {
		err = l.ensureOpen()
	}
	return d, l, err
}

func mustStartBroker(t *testing.T, fsys vfs.FS, isDurable bool) (*Dir, *Log) {
	t.Helper()
	d, l, err := startBroker(fsys, isDurable)
	assert.NoError(t, err)
	return d, l
}

// afterARun returns the disk of a broker that has registered, and has appended five batches.
func afterARun(t *testing.T, isDurable, isClean bool) *vfs.Mem {
	t.Helper()
	mem := vfs.NewMem()
	mem.SetCacheID("boot")
	d, l := mustStartBroker(t, mem, isDurable)
	d.NoteBoot()
	assert.NoError(t, d.SetGeneration(Generation{BrokerEpoch: 5, Number: 1}))
	for range 5 {
		appendAt(t, l, simNow, 1)
	}
	if isDurable {
		assert.NoError(t, l.Flush())
	}

	if isClean {
		assert.NoError(t, d.Close())
	}
	d.Abandon()
	return mem
}

func cutOnlySegment(t *testing.T, mem *vfs.Mem) {
	f := assert.Must(mem.OpenRW(onlySegment))
	assert.NoError(t, errors.Join(f.Truncate(200), f.Sync(), f.Close()))
}

func removeOnlySegment(t *testing.T, mem *vfs.Mem) {
	assert.NoError(t, errors.Join(mem.Remove(onlySegment), mem.SyncDir("/data/t-0")))
}

func lossesOf(l *Log) string {
	r := l.Recovery()
	return fmt.Sprintf("end: %t, damaged: %t, all: %t", r.LostEnd, r.DamagedEnd, r.LostAll)
}

const (
	noLoss       = "end: false, damaged: false, all: false"
	lossOfTheEnd = "end: true, damaged: false, all: false"
	lossByDamage = "end: true, damaged: true, all: false"
	lossOfAll    = "end: true, damaged: true, all: true"
)

// startUntilCall starts and stops a broker, and kills it before a call that changes the disk. It returns false if there were fewer calls.
func startUntilCall(mem *vfs.Mem, isDurable bool, call int64) bool {
	var isKilled atomic.Bool
	disk := vfs.NewFaulty(mem)
	disk.Add(vfs.Rule{Ops: vfs.AnyChange &^ (vfs.OpSync | vfs.OpSyncFS), From: call, Times: 1, Err: errKilled, Before: func(vfs.Call) {
		isKilled.Store(true)
		killProcess(disk, mem)
	}})
	if d, _, _ := startBroker(disk, isDurable); d != nil {
		_ = d.Close() // It fails after the kill.
	}
	return isKilled.Load()
}

func TestALossSurvivesAStartThatEndsAtAnyCall(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name               string
		isDurable, isClean bool
		whileDown          func(*testing.T, *vfs.Mem)
		want               string
	}{
		{"a power cut", false, false, func(_ *testing.T, mem *vfs.Mem) { mem.SetCacheID("second boot") }, lossOfTheEnd},
		{"an end that was not flushed", false, false, cutOnlySegment, lossOfTheEnd},
		{"a durable end", true, true, cutOnlySegment, lossByDamage},
		{"all segments", true, true, removeOnlySegment, lossOfAll},
		{"nothing", false, false, func(*testing.T, *vfs.Mem) {}, noLoss},
	} {
		for call, wasKilled := int64(1), true; wasKilled; call++ {
			what := fmt.Sprintf("%s, and a kill at call %d: the losses", c.name, call)
			mem := afterARun(t, c.isDurable, c.isClean)
			c.whileDown(t, mem)
			wasKilled = startUntilCall(mem, c.isDurable, call)

			disks := []*vfs.Mem{mem}
			if c.isDurable {
				disks = append(disks, mem.CrashClone(func(int64) int64 { return 0 }))
			}
			for _, disk := range disks {
				d, l := mustStartBroker(t, disk, c.isDurable)
				assert.Equal(t, what, lossesOf(l), c.want)
				d.Abandon()
			}
		}
	}
}

func TestARecordedLossIsNotReportedAgain(t *testing.T) {
	t.Parallel()
	for name, register := range map[string]func(*Dir){
		"this release": (*Dir).NoteBoot,
		"a release that leaves the file": func(d *Dir) {
			assert.NoError(t, d.SetGeneration(Generation{BrokerEpoch: 6, Number: 2}))
		},
	} {
		mem := afterARun(t, true, true)
		assert.NoError(t, mem.RemoveAll("/data/t-0"))
		d := assert.Must(OpenDir(DirConfig{FS: mem, Path: "/data", NodeID: 1, ReportsLosses: true}))
		removed := AbsentLog{Name: Name{"t", 0}, ID: testID, Absence: Absence{Missing: true, HadDurablePoint: true}}
		assert.NoError(t, d.NoteAbsent(removed))
		assert.Equal(t, "the absence", d.NotedAbsence(removed.Name, testID), removed.Absence)
		assert.Equal(t, "the absence of another topic with that name", d.NotedAbsence(removed.Name, [16]byte{99}), Absence{})
		register(d)
		d.Abandon()

		afterPowerCut := mem.CrashClone(func(int64) int64 { return 0 })
		d = assert.Must(OpenDir(DirConfig{FS: afterPowerCut, Path: "/data", NodeID: 1, ReportsLosses: true}))
		assert.Equal(t, "the absence after a registration by "+name, d.NotedAbsence(removed.Name, testID), Absence{})
		d.Abandon()
	}
}

// The replica would empty a log that counts as lost entirely.
func TestALogWhoseFilesWerePutBackHasNotLostEverything(t *testing.T) {
	t.Parallel()
	mem := afterARun(t, true, true)
	content := assert.Must(vfs.ReadFile(mem, onlySegment))
	removeOnlySegment(t, mem)
	d, l := mustStartBroker(t, mem, true)
	assert.Equal(t, "the losses without the file", lossesOf(l), lossOfAll)
	assert.NoError(t, d.Close())

	assert.NoError(t, errors.Join(mem.RemoveAll("/data/t-0"), mem.MkdirAll("/data/t-0"), vfs.WriteFileAtomic(mem, onlySegment, content)))
	d, l = mustStartBroker(t, mem, true)
	defer d.Abandon()
	assert.Equal(t, "the log counts as empty", l.WasRecoveredEmpty(), false)
}

func TestLossesOnAFullDisk(t *testing.T) {
	t.Parallel()
	withoutRoom := func(mem *vfs.Mem) vfs.FS {
		disk := vfs.NewFaulty(mem)
		disk.Add(vfs.Rule{Ops: vfs.OpCreate, Path: unreportedName, Err: syscall.ENOSPC})
		return disk
	}

	mem := afterARun(t, false, false)
	cutOnlySegment(t, mem)
	for _, which := range []string{"first", "second"} {
		d, l := mustStartBroker(t, withoutRoom(mem), false)
		assert.Equal(t, "the losses of the "+which+" start after a torn write", lossesOf(l), lossOfTheEnd)
		d.Abandon()
	}

	mem = afterARun(t, false, false)
	cutOnlySegment(t, mem)
	d, _ := mustStartBroker(t, withoutRoom(mem), false)
	d.NoteBoot()
	d.Abandon()
	d, l := mustStartBroker(t, mem, false)
	assert.Equal(t, "the losses after the registration and a kill", lossesOf(l), noLoss)
	d.Abandon()

	mem = afterARun(t, true, true)
	removeOnlySegment(t, mem)
	d, _, err := startBroker(withoutRoom(mem), true)
	assert.Equal(t, "a log stays closed if its loss cannot be noted", errors.Is(err, ErrNoSpace), true)
	d.Abandon()
}
