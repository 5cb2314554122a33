// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"bytes"
	"errors"
	"io/fs"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage/pace"
	"gregor/internal/broker/storage/segment"
	"gregor/internal/testing/assert"
)

const (
	firstSegment = "/data/t-0/00000000000000000000.log"
	firstCommits = "/data/" + JournalName + "/commits.0"
)

// journalled is a directory whose log uses the journal. Tests run in a bubble.
type journalled struct {
	t          *testing.T
	mem        *vfs.Mem
	disk       *vfs.Faulty
	d          *Dir
	l          *Log
	tails      *TailPool
	damage     []string
	journalDir string
}

func inJournalled(t *testing.T, test func(t *testing.T, j *journalled)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		j := &journalled{t: t, mem: vfs.NewMem()}
		j.disk = vfs.NewFaulty(j.mem)
		assert.NoError(j.t, j.open())
		defer func() { j.d.Abandon() }()
		j.commit(commitsBeforeJournal)
		test(t, j)
	})
}

func (j *journalled) open() error {
	d, err := OpenDir(DirConfig{FS: j.disk, Path: "/data", NodeID: 1, JournalBytes: 1 << 20, ZeroAhead: -1, Tails: j.tails,
		JournalDir: j.journalDir, Events: Events{
			JournalDamaged: func(_, reason string) { j.damage = append(j.damage, reason) },
			Corrupt:        func(Name, *CorruptError) { j.damage = append(j.damage, "records") },
		}})
	if err != nil {
		return err
	}
	j.d = d
	j.l, err = d.Open(Name{"t", 0}, testID, LogConfig{Create: true, Durable: true}.WithDefaults())
	return err
}

// commit makes n commits of one record each.
func (j *journalled) commit(n int) {
	j.t.Helper()
	for range n {
		_, err := j.l.Append(testBatch(1, 1, 100), Append{})
		assert.NoError(j.t, err)
		synctest.Wait()
	}
}

// cutPower loses everything that was not synced.
func (j *journalled) cutPower() {
	j.mem = j.mem.CrashClone(func(int64) int64 { return 0 })
	j.d.Abandon()
	j.disk = vfs.NewFaulty(j.mem)
}

func (j *journalled) read(path string) []byte {
	j.t.Helper()
	b, err := vfs.ReadFile(j.mem, path)
	assert.NoError(j.t, err)
	return b
}

func (j *journalled) overwrite(path string, at int64) {
	j.t.Helper()
	f, err := j.mem.OpenRW(path)
	assert.NoError(j.t, err)
	_, err = f.WriteAt([]byte("damage"), at)
	assert.NoError(j.t, errors.Join(err, f.Close()))
}

func (j *journalled) want(end int64, damage ...string) {
	j.t.Helper()
	if j.l.End() != end || !slices.EqualFunc(j.damage, damage, strings.HasPrefix) {
		j.t.Fatalf("the log ends at %d with damage %q, want %d with %q", j.l.End(), j.damage, end, damage)
	}
}

// changes returns the calls that do changes while f runs.
func (j *journalled) changes(f func()) (calls []string) {
	j.disk.Trace(func(c vfs.Call) {
		if c.Op&vfs.AnyChange != 0 {
			calls = append(calls, c.Op.String()+" "+c.Path)
		}
	})
	f()
	j.disk.Trace(nil)
	return calls
}

func TestACommitIsOneWriteToTheJournal(t *testing.T) {
	inJournalled(t, func(t *testing.T, j *journalled) {
		got := j.changes(func() { j.commit(1) })
		if want := []string{"write " + firstSegment, "write " + firstCommits, "sync " + firstCommits}; !slices.Equal(got, want) {
			t.Fatalf("calls %q, want %q", got, want)
		}
		j.cutPower()
		assert.NoError(j.t, j.open())
		j.want(commitsBeforeJournal + 1)
		if j.l.Flushed() != j.l.End() {
			t.Fatalf("the durable point is %d, want the log end %d", j.l.Flushed(), j.l.End())
		}
	})
}

func TestALogGetsNoEntriesBeforeItsNamesAreDurable(t *testing.T) {
	inJournalled(t, func(t *testing.T, j *journalled) {
		j.disk.Add(vfs.Rule{Ops: vfs.OpSyncDir, Before: func(vfs.Call) { time.Sleep(time.Second) }})
		l, err := j.d.Open(Name{"t", 1}, testID, LogConfig{Create: true, Durable: true}.WithDefaults())
		assert.NoError(j.t, err)
		for _, when := range []string{"before its first commit", "during that commit"} {
			_, err := l.Append(testBatch(1, 1, 100), Append{})
			assert.NoError(j.t, err)
			synctest.Wait()
			if l.commits.lastEntry != 0 {
				t.Fatalf("the log has an entry %s", when)
			}
		}
	})
}

func TestReplayRaisesThePointOfALostFolder(t *testing.T) {
	inJournalled(t, func(t *testing.T, j *journalled) {
		j.commit(1)
		name, end := j.l.name, j.l.End()
		j.d.Abandon()
		assert.NoError(t, j.disk.RemoveAll(j.l.path))

		d := assert.Must(OpenDir(j.d.cfg))
		defer d.Abandon()
		assert.NoError(t, d.RecreateFolder(name, testID))
		assert.Equal(t, "the end", assert.Must(d.Open(name, testID, j.l.Config())).End(), end)
	})
}

func TestReplayDoesNotUndoDeleteRecords(t *testing.T) {
	inJournalled(t, func(t *testing.T, j *journalled) {
		_, err := j.l.Append(testBatch(1, 1, 100), Append{})
		assert.NoError(j.t, err)
		j.disk.Add(vfs.Rule{Ops: vfs.OpSync, Path: "commits.0", Before: func(vfs.Call) { time.Sleep(time.Millisecond) }})
		synctest.Wait() // The commit under way has the old start offset.
		assert.NoError(j.t, errors.Join(j.l.IncrementStart(5), j.l.SyncLogStart(), j.l.Flush()))
		j.cutPower()
		assert.NoError(j.t, j.open())
		j.want(commitsBeforeJournal + 1)
		if j.l.Start() != 5 {
			t.Fatalf("the log starts at %d, want 5", j.l.Start())
		}
	})
}

func TestLargeCommitsAndTheMetadataLogAreNotJournalled(t *testing.T) {
	inJournalled(t, func(t *testing.T, j *journalled) {
		metadata, err := j.d.Open(Name{"metadata", 0}, [16]byte{1}, LogConfig{Create: true, Durable: true, Reserve: true}.WithDefaults())
		assert.NoError(j.t, err)
		calls := j.changes(func() {
			for l, size := range map[*Log]int{j.l: pace.LargeCommitBytes, metadata: 100} {
				for range 2 {
					_, err := l.Append(testBatch(1, 1, size), Append{})
					assert.NoError(j.t, errors.Join(err, l.Flush()))
				}
			}
		})
		if slices.Contains(calls, "write "+firstCommits) {
			t.Fatalf("the journal was written: %q", calls)
		}
	})
}

func TestACleanStopRemovesTheJournalAndItsMark(t *testing.T) {
	inJournalled(t, func(t *testing.T, j *journalled) {
		j.commit(1)
		assert.NoError(j.t, j.d.JoinCluster("c"))
		if meta := string(j.read("/data/meta.properties")); !strings.Contains(meta, "\nversion=2\nversion=1\ncluster.id=c\n") {
			t.Fatalf("meta.properties lacks the mark:\n%s", meta)
		}
		assert.NoError(j.t, j.d.Close())
		j.cutPower()
		if meta := string(j.read("/data/meta.properties")); !strings.HasPrefix(meta, "#\nversion=1\ncluster.id=c\n") {
			t.Fatalf("meta.properties after a clean stop:\n%s", meta)
		}
		if _, err := j.mem.Stat("/data/" + JournalName); !errors.Is(err, fs.ErrNotExist) {
			t.Fatalf("the journal is still there: %v", err)
		}
	})
}

func TestJournalDamageIsReportedAndLaterRecordsAreKept(t *testing.T) {
	inJournalled(t, func(_ *testing.T, j *journalled) {
		j.commit(3)
		j.cutPower()
		j.overwrite(firstCommits, vfs.BlockSize+50)
		assert.NoError(j.t, j.open())
		j.want(commitsBeforeJournal+3, "1 of 3 commits", "records")
	})
}

func TestDamageToTheLastCommitIsReportedAfterASecond(t *testing.T) {
	inJournalled(t, func(_ *testing.T, j *journalled) {
		j.commit(1)
		time.Sleep(2 * durablePointsSyncEvery)
		j.cutPower()
		j.overwrite(firstCommits, 50)
		assert.NoError(j.t, j.open())
		j.want(commitsBeforeJournal+1, "records")
	})
}

func TestAJournalWithoutHeadIsSetAside(t *testing.T) {
	inJournalled(t, func(_ *testing.T, j *journalled) {
		j.commit(1)
		j.cutPower()
		j.overwrite("/data/"+JournalName+"/head", 0)
		j.overwrite("/data/"+JournalName+"/head", vfs.BlockSize)
		assert.NoError(j.t, j.open())
		j.want(commitsBeforeJournal, "it has no valid head; its files are now in")
		j.read("/data/" + JournalName + ".damaged.1/commits.0")
	})
}

func TestAMissingJournalIsReported(t *testing.T) {
	inJournalled(t, func(_ *testing.T, j *journalled) {
		j.cutPower()
		assert.NoError(j.t, j.mem.RemoveAll("/data/"+JournalName))
		assert.NoError(j.t, j.open())
		j.want(commitsBeforeJournal, "it is missing")
	})
}

func TestEntriesWithoutTheMarkAreNotReplayed(t *testing.T) {
	inJournalled(t, func(_ *testing.T, j *journalled) {
		j.commit(1)
		j.cutPower()
		unmarked := bytes.Replace(j.read("/data/meta.properties"), []byte("version=2\n"), nil, 1)
		assert.NoError(j.t, vfs.WriteFileAtomic(j.mem, "/data/meta.properties", unmarked))
		assert.NoError(j.t, j.open())
		j.want(commitsBeforeJournal, "meta.properties does not say")
	})
}

func TestTheJournalOfAnotherDirectoryIsKept(t *testing.T) {
	inJournalled(t, func(_ *testing.T, j *journalled) {
		j.commit(1)
		j.cutPower()
		assert.NoError(j.t, j.mem.Remove("/data/meta.properties"))
		assert.NoError(j.t, j.open())
		j.want(commitsBeforeJournal, "meta.properties does not say")
		j.read("/data/" + JournalName + ".damaged.1/commits.0")
	})
}

func TestReplayOnAFullDisk(t *testing.T) {
	inJournalled(t, func(t *testing.T, j *journalled) {
		j.commit(3)
		j.cutPower()
		j.disk.Limit(0)
		if err := j.open(); !errors.Is(err, syscall.ENOSPC) {
			t.Fatalf("got %v, want that the directory stays closed", err)
		}
		assert.NoError(j.t, vfs.WriteFileAtomic(j.mem, "/data/"+reserveName, make([]byte, 64<<10)))
		assert.NoError(j.t, j.open())
		j.want(commitsBeforeJournal + 3)
	})
}

func TestACommitWithoutSpaceWaitsForTheSyncOfItsSegment(t *testing.T) {
	inJournalled(t, func(t *testing.T, j *journalled) {
		j.disk.Add(vfs.Rule{Ops: vfs.OpWrite, Path: "commits.*", Times: 1, Err: syscall.ENOSPC})
		j.disk.Add(vfs.Rule{Ops: vfs.OpSync, Path: "*.log", Before: func(vfs.Call) { time.Sleep(time.Second) }})
		j.commit(1)
		if got := j.l.Flushed(); got != commitsBeforeJournal {
			t.Fatalf("the flushed end is %d before the sync, want %d", got, commitsBeforeJournal)
		}
		time.Sleep(3 * time.Second) // The checkpoint syncs the segment too.
		if j.l.Flushed() != j.l.End() {
			t.Fatalf("the flushed end is %d after the sync, want %d", j.l.Flushed(), j.l.End())
		}
		j.cutPower()
		assert.NoError(j.t, j.open())
		j.want(commitsBeforeJournal + 1)
	})
}

func TestAFailedWriteBackKeepsTheJournal(t *testing.T) {
	inJournalled(t, func(t *testing.T, j *journalled) {
		j.commit(3)
		j.d.releaseFiles() // Only the checkpoint keeps the segment open now.
		assert.NoError(j.t, j.mem.FailWriteBack(firstSegment))
		time.Sleep(2 * checkpointEvery)
		if !errors.Is(j.d.Err(), syscall.EIO) {
			t.Fatalf("the directory's error is %v, want the failed write-back", j.d.Err())
		}
		j.cutPower()
		assert.NoError(j.t, j.open())
		j.want(commitsBeforeJournal + 3)
	})
}

func TestRecordsLeaveTheJournalWithinAMinute(t *testing.T) {
	inJournalled(t, func(t *testing.T, j *journalled) {
		j.commit(3)
		time.Sleep(time.Minute)
		if len(bytes.Trim(j.read(firstCommits), "\x00")) > 0 {
			t.Fatal("the journal's file is not erased")
		}
		calls := j.changes(func() { time.Sleep(50 * time.Second) })
		if slices.ContainsFunc(calls, func(c string) bool { return strings.Contains(c, "gregor-") }) {
			t.Fatalf("an empty journal causes work: %q", calls)
		}
	})
}

func TestARemovedJournalTakesTheDirectoryOffline(t *testing.T) {
	inJournalled(t, func(t *testing.T, j *journalled) {
		j.commit(1)
		assert.NoError(j.t, j.mem.Remove(firstCommits))
		time.Sleep(2 * watchEvery)
		if err := j.d.Err(); err == nil || !strings.Contains(err.Error(), "commits.0 was removed") {
			t.Fatalf("the directory's error is %v, want the missing file", err)
		}
	})
}

func TestNextJournalFile(t *testing.T) {
	const mib = 1 << 20
	for _, c := range []struct {
		name                    string
		files                   int
		size, bound, free, want int64
	}{
		{"the first", 0, 0, 128 * mib, 1 << 40, mib / 4},
		{"doubled", 3, 2 * mib, 128 * mib, 1 << 40, 2 * mib},
		{"an eighth of the bound at most", 9, 80 * mib, 128 * mib, 1 << 40, 16 * mib},
		{"at the bound", 12, 120 * mib, 128 * mib, 1 << 40, 0},
		{"a nearly full disk", 0, 0, 128 * mib, 3 * mib, 0},
		{"a bound below one block", 0, 0, 100, 1 << 40, 0},
	} {
		if got := nextJournalFile(c.files, c.size, c.bound, c.free/journalShareOfDisk); got != c.want {
			t.Errorf("%s: %d bytes, want %d", c.name, got, c.want)
		}
	}
}

func TestTheOldestFilesAreWrittenBehind(t *testing.T) {
	files := segment.NewFiles(vfs.NewMem(), 0)
	var held heldFiles
	var handles []*segment.Handle
	for _, name := range []string{"a", "b", "c"} {
		h, err := files.Create(name)
		if err != nil {
			t.Fatal(err)
		}
		held.add(h, unwrittenPerFile)
		h.Release()
		handles = append(handles, h)
	}
	if due := held.takeExcess(); len(due) != 0 {
		t.Fatalf("%d files are due, want none within the bound", len(due))
	}
	held.add(handles[2], unwrittenPerFile+1)
	if due := held.takeExcess(); !slices.Equal(due, handles[:2]) {
		t.Fatalf("%d files are due, want the two oldest", len(due))
	}
	if files.Open() != 3 {
		t.Fatalf("%d files are open, want all until the checkpoint", files.Open())
	}
	held.release()
	if files.Open() != 0 {
		t.Fatalf("%d files are open after the checkpoint", files.Open())
	}
}

func TestCommitRunsOnItsCallerOnlyWhileCommitsAreQuick(t *testing.T) {
	inJournalled(t, func(t *testing.T, j *journalled) {
		j.d.cfg.CallersCommit = true
		j.commit(quickCommitsInARow)
		j.disk.Add(vfs.Rule{Ops: vfs.OpSync, Before: func(vfs.Call) { time.Sleep(2 * quickCommit) }})
		for i, onCaller := range []bool{true, false} {
			_, err := j.l.Append(testBatch(1, 1, 100), Append{CallerCommits: true})
			assert.NoError(j.t, err)
			j.d.Commit()
			if flushed := j.l.Flushed() == j.l.End(); flushed != onCaller {
				t.Fatalf("after slow commit %d: flushed is %v, want %v", i, flushed, onCaller)
			}
		}
		time.Sleep(time.Second)
		if j.l.Flushed() != j.l.End() {
			t.Fatal("the committer has not taken over")
		}
	})
}

func TestADiskThatHangsBetweenCommitsIsNoticed(t *testing.T) {
	inJournalled(t, func(t *testing.T, j *journalled) {
		j.commit(1)
		answers := make(chan struct{})
		defer close(answers)
		j.disk.Add(vfs.Rule{Ops: vfs.OpSync, Before: func(vfs.Call) { <-answers }})
		time.Sleep(2 * durablePointsSyncEvery)
		j.commit(1)
		if j.l.Flushed() == j.l.End() || j.d.CommitSince().IsZero() {
			t.Errorf("%d of %d records are flushed, and the wait began at %v; want one waiting record and a time",
				j.l.Flushed(), j.l.End(), j.d.CommitSince())
		}
	})
}

func TestAmongManyFilesOnlyLargePiecesAreWrittenBehind(t *testing.T) {
	files := segment.NewFiles(vfs.NewMem(), 0)
	var held heldFiles
	defer held.release()
	var handles []*segment.Handle
	for i := range 2 * manyFiles {
		h := assert.Must(files.Create(strconv.Itoa(i)))
		held.add(h, largePiece-1)
		h.Release()
		handles = append(handles, h)
	}
	assert.Equal(t, "files that are due below the size", len(held.takeExcess()), 0)

	for _, h := range handles {
		held.add(h, largePiece/manyFiles)
	}
	assert.Equal(t, "write-behind is due", held.isWriteBehindDue(), true)
	if due := held.takeExcess(); !slices.Equal(due, handles[:4]) {
		t.Fatalf("%d files are due, want the oldest four, which have twice the appended bytes", len(due))
	}
	assert.Equal(t, "files that are due without further appends", len(held.takeExcess()), 0)
}
