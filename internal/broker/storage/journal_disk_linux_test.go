// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"errors"
	"math/rand/v2"
	"os"
	"testing"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
)

// twoDisks is a tailedDisk with the journal on a second loop device.
type twoDisks struct {
	*tailedDisk
	second *disk
}

// cutPowerOf keeps producing after the cut, so that whatever is still acknowledged must survive too.
func (x twoDisks) cutPowerOf(disks ...*disk) {
	for _, d := range disks {
		assert.NoError(x.t, d.fail())
	}
	x.produceUntil(ErrDirFailed)
	x.d.Abandon()
	for _, d := range disks {
		assert.NoError(x.t, d.replace())
	}
}

func (x twoDisks) wantRefusal() {
	commands.Lock()
	defer commands.Unlock()
	if _, err := OpenDir(x.d.cfg); !errors.As(err, new(*LostJournalError)) {
		x.t.Fatalf("the start returned %v, want a LostJournalError", err)
	}
}

func (x twoDisks) startUnmounted() {
	x.d.Abandon()
	assert.NoError(x.t, x.second.unmount())
	x.wantRefusal()
	assert.NoError(x.t, x.second.mount())
}

// startFromSnapshot rolls the journal's disk back in place. The power cut leaves only what the data disk has synced.
func (x twoDisks) startFromSnapshot() {
	thaw := x.second.freeze(x.t)
	older := assert.Must(x.second.snapshot())
	thaw()
	x.fillTail()
	x.cutPowerOf(x.disk)

	assert.NoError(x.t, x.second.detach())
	current := assert.Must(x.second.snapshot())
	assert.NoError(x.t, x.second.restore(older))
	x.wantRefusal()
	assert.NoError(x.t, x.second.detach())
	assert.NoError(x.t, x.second.restore(current))
}

// startFromCopy moves the journal to other files, as a replacement of its disk does.
func (x twoDisks) startFromCopy() {
	x.cutPowerOf(x.disk, x.second)
	original := x.journalDir + ".original"
	assert.NoError(x.t, os.Rename(x.journalDir, original))
	assert.Must(x.run("cp", "-a", original, x.journalDir))
	assert.NoError(x.t, os.RemoveAll(original))
}

func (x twoDisks) coverByMount() {
	assert.Must(x.run("mount", "-t", "tmpfs", "none", x.journalDir))
	defer func() { assert.Must(x.run("umount", x.journalDir)) }()
	await.Until(x.t, "the directory is offline", func() (bool, string) { return x.d.Err() != nil, "online" })
	x.d.Abandon()
}

func TestJournalDiskOnLoopDevices(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"ext4", "xfs"} {
		for name, event := range map[string]func(twoDisks){
			"power cut of the data disk":      func(x twoDisks) { x.cutPowerOf(x.disk) },
			"power cut of the journal's disk": func(x twoDisks) { x.cutPowerOf(x.second) },
			"power cut of both":               func(x twoDisks) { x.cutPowerOf(x.disk, x.second) },
			"not mounted":                     twoDisks.startUnmounted,
			"older snapshot":                  twoDisks.startFromSnapshot,
			"copy after a power cut":          twoDisks.startFromCopy,
			"covered by a mount":              twoDisks.coverByMount,
		} {
			t.Run(kind+"/"+name, func(t *testing.T) {
				t.Parallel()
				x := twoDisks{&tailedDisk{disk: newDisk(t, kind), t: t, random: rand.NewChaCha8([32]byte{})}, newDisk(t, kind)}
				x.journal, x.journalDir = 4<<20, x.second.path("fs/journal")
				x.tails = NewTailPool(1<<20, TailPieceBytes)
				x.compresses = true
				x.open()
				assert.Equal(t, "SharesDataDisk", x.d.JournalDisk().SharesDataDisk(), false)

				x.fillTail()
				event(x)
				x.open()
				x.verify()
			})
		}
	}
}
