// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"runtime"
	"testing"
	"time"

	"gregor/internal/testing/await"
)

// TestFrozenFileSystem: the file system is frozen for a snapshot while the journal has live entries. A commit waits, is
// visible as waiting, and does not stop the garbage collector. The snapshot has all that was flushed before.
func TestFrozenFileSystem(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"ext4", "xfs", "overlay"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			testFrozen(t, newDisk(t, kind))
		})
	}
}

func testFrozen(t *testing.T, disk *disk) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	disk.journal = 4 << 20
	open := func() (*Dir, *Log) {
		d := disk.openDir(t)
		l, err := d.Open(Name{"t", 0}, testID, LogConfig{Create: true, Durable: true}.WithDefaults())
		check(err)
		return d, l
	}
	d, l := open()
	write := func() {
		_, err := l.Append(testBatch(2, simNow, 8000), Append{LeaderEpoch: 1, CallerCommits: true})
		check(err)
	}
	for len(d.journal.paths()) == 0 {
		write()
		check(l.Flush())
	}

	// The committer may still be awake and take the append at once, so this is repeated until one is left to commit.
	thaw := func() {}
	for l.Flushed() == l.End() {
		thaw()
		write()
		thaw = disk.freeze(t)
		time.Sleep(100 * time.Millisecond)
	}
	flushed := l.Flushed()
	committed := make(chan error, 1)
	go func() {
		d.Commit()
		committed <- l.Flush()
	}()
	await.Until(t, "a commit has waited for a while", func() (bool, string) {
		since := d.CommitSince()
		return !since.IsZero() && time.Since(since) > 100*time.Millisecond, since.String()
	})
	runtime.GC()
	select {
	case err := <-committed:
		t.Fatalf("a commit to a frozen file system has ended with %v", err)
	default:
	}
	snapshot, err := disk.snapshot()
	check(err)
	thaw()
	check(<-committed)
	check(d.Close())

	check(disk.detach())
	check(disk.restore(snapshot))
	d, l = open()
	if l.End() < flushed || len(l.Recovery().Damage) > 0 {
		t.Errorf("in the snapshot the log ends at %d, and %d records were flushed: %+v", l.End(), flushed, l.Recovery())
	}
	check(d.Close())
}
