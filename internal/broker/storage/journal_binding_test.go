// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage/journal"
	"gregor/internal/testing/assert"
)

// runBound runs a subtest with a directory whose journal is below /journal, and has live commits.
func runBound(t *testing.T, name string, test func(t *testing.T, j *journalled)) {
	t.Run(name, func(t *testing.T) {
		inJournalled(t, func(t *testing.T, j *journalled) {
			j.journalDir = "/journal"
			j.mem.SetCacheID("boot")
			j.restart()
			j.d.NoteBoot()
			test(t, j)
		})
	})
}

// restart follows a kill, and makes enough commits for a new journal.
func (j *journalled) restart() {
	j.d.Abandon()
	assert.NoError(j.t, j.open())
	j.commit(commitsBeforeJournal + 3)
}

// copyTree replaces one directory by a copy of another, durably.
func (j *journalled) copyTree(from, to string) {
	assert.NoError(j.t, errors.Join(j.mem.RemoveAll(to), j.mem.MkdirAll(to), j.mem.SyncDir(filepath.Dir(to))))
	for _, e := range assert.Must(j.mem.List(from)) {
		source, target := filepath.Join(from, e.Name()), filepath.Join(to, e.Name())
		if e.IsDir() {
			j.copyTree(source, target)
		} else {
			assert.NoError(j.t, vfs.WriteFileAtomic(j.mem, target, j.read(source)))
		}
	}
}

func (j *journalled) wantRefusal(problem string) (message string) {
	j.t.Helper()
	err := j.open()
	lost, ok := errors.AsType[*LostJournalError](err)
	if !ok || !strings.Contains(lost.Problem, problem) || !strings.Contains(err.Error(), "gregor log accept-journal-loss /data") {
		j.t.Fatalf("the start returned %v, want a refusal with %q and the command", err, problem)
	}
	return err.Error()
}

func (j *journalled) checkpointAndCommit() {
	time.Sleep(checkpointEvery + time.Second)
	j.commit(3)
}

func TestAWrongJournalIsRefusedUntilItReturnsOrItsLossIsAccepted(t *testing.T) {
	t.Parallel()
	remove := func(name string) func(*journalled, string) {
		return func(j *journalled, path string) { assert.NoError(j.t, j.mem.RemoveAll(filepath.Join(path, name))) }
	}
	olderJournal := func(j *journalled, _ string) { j.copyTree("/older/journal", "/journal") }
	olderData := func(j *journalled, _ string) { j.copyTree("/older/data", "/data") }
	commit := func(j *journalled) { j.commit(1) }

	for _, c := range []struct {
		name, problem string
		// work runs between the older copies and the kill.
		work  func(*journalled)
		spoil func(j *journalled, journalPath string)
	}{
		{"not mounted", "is missing or empty", commit, remove("../..")},
		{"no head", "has no valid head", commit, remove("head")},
		{"no commits", "commits.0 is missing", commit, remove("commits.0")},
		{"one commit older", "lacks the last 1 of", commit, olderJournal},
		{"a checkpoint older", "lacks the last 3 of", (*journalled).checkpointAndCommit, olderJournal},
		{"a run older", "another run", (*journalled).restart, olderJournal},
		{"older, and a power cut", "lacks the last 1 of", func(j *journalled) {
			j.commit(1)
			j.cutPower()
		}, olderJournal},
		{"older data", "is newer than", (*journalled).checkpointAndCommit, olderData},
		{"older data, by two commits", "is newer than", func(j *journalled) { j.commit(2) }, olderData},
		{"foreign", "another log directory", commit, func(j *journalled, path string) {
			assert.NoError(j.t, assert.Must(journal.Create(j.mem, path, testID)).Close())
		}},
		{"damaged commit", "commits are damaged", commit, func(j *journalled, path string) { j.overwrite(path+"/commits.0", 50) }},
		{"damaged binding", "binding is missing or damaged", commit, func(j *journalled, _ string) {
			j.overwrite("/data/gregor-journal-binding", 8)
		}},
		{"damaged progress", "progress is missing or damaged", commit, func(j *journalled, _ string) {
			j.overwrite("/data/gregor-journal-progress", 8)
		}},
	} {
		dataIsWrong := strings.HasPrefix(c.name, "older data") || c.name == "damaged binding" || c.name == "damaged progress"
		refuse := func(j *journalled) {
			j.copyTree("/journal", "/older/journal")
			j.copyTree("/data", "/older/data")
			assert.NoError(j.t, j.mem.SyncDir("/"))
			c.work(j)
			j.d.Abandon()
			j.copyTree("/journal", "/right/journal")
			j.copyTree("/data", "/right/data")

			c.spoil(j, j.d.journal.disk.journalPath())
			for _, j.journalDir = range []string{"", "/elsewhere", "/journal"} {
				refusal := j.wantRefusal(c.problem)
				assert.Equal(j.t, "advice to mount the journal's disk", strings.Contains(refusal, "Mount its disk"), !dataIsWrong)
			}
			assert.Equal(j.t, "LogDirAtFault", assert.Must(InspectJournal(j.mem, "/data")).LogDirAtFault, dataIsWrong)
		}

		runBound(t, c.name+"/returns", func(t *testing.T, j *journalled) {
			refuse(j)
			end := j.l.End()
			if dataIsWrong {
				j.copyTree("/right/data", "/data")
			} else {
				j.copyTree("/right/journal", "/journal")
			}
			j.cutPower()
			assert.NoError(t, j.open())
			j.want(end)
			assert.Equal(t, "LostCommits", j.l.Recovery().LostCommits, false)
		})

		runBound(t, c.name+"/accepted", func(t *testing.T, j *journalled) {
			refuse(j)
			assert.Equal(t, "accepted", assert.Must(AcceptJournalLoss(j.mem, "/data")).LossAccepted, true)

			// The loss counts until the controller knows it, however the starts before that end.
			for _, end := range []func(){
				j.cutPower, func() { j.d.fail(syscall.EIO) }, func() { _ = j.d.Close() }, func() { j.d.NoteBoot() },
			} {
				assert.NoError(t, j.open())
				if r := j.l.Recovery(); !r.LostCommits || !r.LostEnd {
					t.Fatalf("recovery %+v, want LostCommits and LostEnd", r)
				}
				end()
				synctest.Wait()
				j.d.Abandon()
			}
			j.restart()
			assert.Equal(t, "LostCommits after NoteBoot", j.l.Recovery().LostCommits, false)

			// The acceptance does not cover the next journal.
			j.d.Abandon()
			assert.NoError(t, j.mem.RemoveAll("/journal"))
			j.wantRefusal("is missing")
		})
	}
}

func TestJournalOnAnotherDisk(t *testing.T) {
	t.Parallel()
	runBound(t, "a commit syncs the journal, and then its own number", func(t *testing.T, j *journalled) {
		commits, progress := filepath.Join(j.d.journal.disk.journalPath(), "commits.0"), "/data/gregor-journal-progress"
		assert.Equal(t, "calls", j.changes(func() { j.commit(1) }),
			[]string{"write " + firstSegment, "write " + commits, "sync " + commits, "write " + progress, "sync " + progress})
	})

	runBound(t, "a clean stop ends the need for it", func(t *testing.T, j *journalled) {
		end := j.l.End()
		assert.NoError(t, j.d.Close())
		for _, path := range []string{j.d.journal.disk.journalPath(), j.d.journalPath(), "/data/gregor-journal-binding"} {
			if _, err := j.mem.Stat(path); !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("%s: %v, want it removed", path, err)
			}
		}
		assert.Equal(t, "versions", strings.Count(string(j.read("/data/meta.properties")), "version="), 1)
		assert.NoError(t, errors.Join(j.mem.RemoveAll("/journal"), j.open()))
		j.want(end)
	})

	runBound(t, "it is found at a new mount point, also after its loss was accepted", func(t *testing.T, j *journalled) {
		end := j.l.End()
		j.cutPower()
		assert.NoError(t, j.mem.Rename("/journal", "/moved"))
		assert.Must(AcceptJournalLoss(j.mem, "/data"))
		j.journalDir = "/moved"
		assert.NoError(t, j.open())
		j.want(end)
		assert.Equal(t, "LostCommits", j.l.Recovery().LostCommits, false)
	})

	runBound(t, "an older copy does not undo a truncation", func(t *testing.T, j *journalled) {
		j.copyTree("/journal", "/older")
		end := j.l.End() - 2
		assert.NoError(t, j.l.TruncateTo(end))
		j.cutPower()
		j.copyTree("/older", "/journal")
		assert.NoError(t, j.open())
		j.want(end)
	})

	runBound(t, "only a real loss can be accepted", func(t *testing.T, j *journalled) {
		if _, err := AcceptJournalLoss(j.mem, "/data"); !errors.Is(err, vfs.ErrLocked) {
			t.Errorf("while the node runs: %v, want ErrLocked", err)
		}
		j.d.Abandon()
		assert.Equal(t, "result", assert.Must(AcceptJournalLoss(j.mem, "/data")),
			BoundJournal{Needed: true, Path: j.d.journal.disk.journalPath()})
	})

	runBound(t, "a copy of a running directory leaves it alone", func(t *testing.T, j *journalled) {
		j.copyTree("/data", "/copy")
		if _, err := OpenDir(DirConfig{FS: j.mem, Path: "/copy", NodeID: 1}); !errors.Is(err, vfs.ErrLocked) {
			t.Errorf("the start of the copy: %v, want ErrLocked", err)
		}
	})

	runBound(t, "a copy of a crashed directory leaves the journal to the original", func(t *testing.T, j *journalled) {
		end := j.l.End()
		j.cutPower()
		j.copyTree("/data", "/copy")
		assert.NoError(t, assert.Must(OpenDir(DirConfig{FS: j.mem, Path: "/copy", NodeID: 1})).Close())
		assert.NoError(t, j.open())
		j.want(end)
	})

	runBound(t, "a moved directory removes the journal", func(t *testing.T, j *journalled) {
		j.cutPower()
		assert.NoError(t, j.mem.Rename("/data", "/moved"))
		assert.NoError(t, assert.Must(OpenDir(DirConfig{FS: j.mem, Path: "/moved", NodeID: 1})).Close())
		if _, err := j.mem.Stat(j.d.journal.disk.journalPath()); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("the journal: %v, want it removed", err)
		}
	})

	runBound(t, "a commit waits until the data disk has its number", func(t *testing.T, j *journalled) {
		thaw := make(chan struct{})
		j.disk.Add(vfs.Rule{Ops: vfs.OpSync, Path: "gregor-journal-progress", Before: func(vfs.Call) { <-thaw }})
		j.commit(1)
		waiting := j.l.End() - j.l.Flushed()
		later := time.Now().Add(time.Second)
		ofData, ofJournal := j.d.Delays(later).Pending, j.d.JournalDisk().Delays(later).Pending
		close(thaw)
		synctest.Wait()
		assert.Equal(t, "delay of the data disk", ofData.Round(time.Second), time.Second)
		assert.Equal(t, "delay of the journal's disk", ofJournal, 0)
		assert.Equal(t, "waiting records during the sync", waiting, 1)
		assert.Equal(t, "waiting records after the sync", j.l.End()-j.l.Flushed(), 0)
	})

	// A copy-on-write file system needs free space even to overwrite the number.
	runBound(t, "a commit whose number cannot be stored syncs its segment", func(t *testing.T, j *journalled) {
		j.disk.Add(vfs.Rule{Ops: vfs.OpWrite, Path: "gregor-journal-progress", Times: 1, Err: syscall.ENOSPC})
		calls := j.changes(func() { j.commit(1) })
		assert.Equal(t, "the segment is synced", slices.Contains(calls, "sync "+firstSegment), true)
		assert.Equal(t, "waiting records", j.l.End()-j.l.Flushed(), 0)
	})

	runBound(t, "a complete copy of it is accepted after a power cut", func(t *testing.T, j *journalled) {
		end := j.l.End()
		j.cutPower()
		j.copyTree("/journal", "/copy")
		j.journalDir = "/copy"
		assert.NoError(t, errors.Join(j.mem.RemoveAll("/journal"), j.open()))
		j.want(end)
		assert.Equal(t, "LostCommits", j.l.Recovery().LostCommits, false)
	})

	runBound(t, "removing the mark does not hide the loss", func(t *testing.T, j *journalled) {
		j.d.Abandon()
		unmarked := strings.Replace(string(j.read("/data/meta.properties")), "version=4\n", "", 1)
		assert.NoError(t, errors.Join(vfs.WriteFileAtomic(j.mem, "/data/meta.properties", []byte(unmarked)), j.open()))
		assert.Equal(t, "LostCommits", j.l.Recovery().LostCommits, true)
	})

	runBound(t, "its full disk refuses no records", func(t *testing.T, j *journalled) {
		j.d.Abandon()
		j.disk.Add(vfs.Rule{Ops: vfs.OpWrite, Path: "/journal/*/*/*", Err: syscall.ENOSPC})
		j.restart()
		assert.Equal(t, "full", j.d.Full(), false)
		end := j.l.End()
		j.cutPower()
		assert.NoError(t, j.open())
		j.want(end)
	})

	runBound(t, "a full data disk does not prevent the replay", func(t *testing.T, j *journalled) {
		end := j.l.End()
		j.d.Abandon()
		j.disk.Add(vfs.Rule{Ops: vfs.OpWrite, Path: "/data/*.tmp", Err: syscall.ENOSPC})
		assert.NoError(t, j.open())
		j.want(end)
	})
}
