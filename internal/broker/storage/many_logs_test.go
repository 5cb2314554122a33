// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage/pace"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
	"gregor/internal/testing/simvolume"
)

const (
	manyLogsJournal     = 512 << 10
	manyLogsWideJournal = 2 << 20
)

// manyLogs is a directory with more logs than a commit takes in one turn, or a checkpoint in one
// step. Tests run in a bubble.
type manyLogs struct {
	t    *testing.T
	d    *Dir
	logs []*Log
	// epoch is the leader epoch of appends.
	epoch int32
}

// startManyLogs fails the test if the directory reports damage.
func startManyLogs(t *testing.T, fsys vfs.FS, journalDir string, count int) *manyLogs {
	t.Helper()
	m := &manyLogs{t: t}
	m.d = assert.Must(OpenDir(DirConfig{
		FS: fsys, Path: "/data", NodeID: 1, ClusterID: "c", ZeroAhead: -1,
		JournalBytes: manyLogsJournal, WideJournalBytes: manyLogsWideJournal, JournalDir: journalDir,
		Events: Events{
			JournalDamaged: func(_, reason string) { t.Errorf("the journal is damaged: %s", reason) },
			Corrupt:        func(n Name, c *CorruptError) { t.Errorf("%s is damaged: %v", n, c) },
		},
	}))
	for range commitsBeforeJournal {
		m.d.journal.noteRefused()
	}
	for i := range count {
		l := assert.Must(m.d.Open(Name{"t", int32(i)}, testID, LogConfig{Create: true, Durable: true, Retention: -1}.WithDefaults()))
		assert.NoError(t, l.ensureOpen())
		m.logs = append(m.logs, l)
	}
	synctest.Wait()
	return m
}

func inManyLogs(t *testing.T, count int, test func(t *testing.T, m *manyLogs, disk *vfs.Faulty)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewFaulty(vfs.NewMem())
		m := startManyLogs(t, disk, "", count)
		defer m.d.Abandon()
		test(t, m, disk)
	})
}

// recordOf returns the value that a log has at an offset.
func recordOf(l *Log, offset int64) []byte {
	return fmt.Appendf(nil, "%s at %d %0100d", l.name, offset, 0)
}

// appendTo adds one record to each log. The committer finds all of the logs in its queue at once.
func (m *manyLogs) appendTo(logs []*Log) {
	m.t.Helper()
	for _, l := range logs {
		b := batch.NewBuilder(batch.None)
		b.Append(1, nil, recordOf(l, l.End()))
		_, err := l.Append(assert.Must(b.Bytes()), Append{LeaderEpoch: m.epoch, CallerCommits: true})
		assert.NoError(m.t, err)
	}
	m.d.RequestCommit()
}

// produce commits one record of each log in every round.
func (m *manyLogs) produce(logs []*Log, rounds int, pause time.Duration) {
	m.t.Helper()
	for range rounds {
		m.appendTo(logs)
		time.Sleep(pause)
		assert.Equal(m.t, "logs that wait for their commit", unflushed(logs), 0)
	}
}

func unflushed(logs []*Log) (count int) {
	for _, l := range logs {
		if l.Flushed() < l.End() {
			count++
		}
	}
	return count
}

func (m *manyLogs) journalSize() int64 {
	m.d.journal.mu.Lock()
	defer m.d.journal.mu.Unlock()
	return m.d.journal.size
}

func TestNeitherCommitsNorCheckpointsSyncTheFileSystem(t *testing.T) {
	inManyLogs(t, 2*pace.FewFiles, func(t *testing.T, m *manyLogs, disk *vfs.Faulty) {
		var calls atomic.Int32
		disk.Add(vfs.Rule{Ops: vfs.OpSyncFS, Before: func(vfs.Call) { calls.Add(1) }})
		commit := func(what string) {
			m.produce(m.logs, 1, 2*checkpointEvery)
			assert.Equal(t, "calls of syncfs for "+what, calls.Load(), 0)
		}

		commit("new logs")
		commit("a checkpoint")
		for _, l := range m.logs {
			assert.NoError(t, l.Roll())
		}
		commit("rolls")
		for range 2 { // A durable point can hold only one new epoch.
			m.epoch++
			commit("new epochs")
		}
		commitDirectly(m.d, true)
		commit("a direct commit")
		assert.Equal(t, "logs whose epoch checkpoint is due", slices.ContainsFunc(m.logs, (*Log).epochsDue), false)
	})
}

func TestALogWaitsForOneTurnOfNewLogsAtMost(t *testing.T) {
	const newLogs = 5 * logsPerTurn
	inManyLogs(t, 1+newLogs, func(t *testing.T, m *manyLogs, disk *vfs.Faulty) {
		steady, fresh := m.logs[:1], m.logs[1:]
		m.produce(steady, 2, time.Second)
		disk.Add(vfs.Rule{Ops: vfs.OpSyncDir, Path: "/data", Before: func(vfs.Call) { time.Sleep(time.Second) }})

		m.appendTo(fresh)
		time.Sleep(time.Second / 2)
		for turn := range newLogs/logsPerTurn - 1 {
			m.appendTo(steady)
			time.Sleep(time.Second)
			assert.Equal(t, "the steady log waits", unflushed(steady), 0)
			waiting := unflushed(fresh)
			assert.Equal(t, "new logs that wait", waiting, newLogs-(turn+1)*logsPerTurn)
			assert.Equal(t, "the backlog has their bytes", m.d.backlog.bytes() >= int64(waiting*len(recordOf(fresh[0], 0))), true)
		}

		time.Sleep(time.Second)
		assert.Equal(t, "new logs that wait in the end", unflushed(fresh), 0)
		assert.Equal(t, "the backlog in the end", m.d.backlog.bytes(), 0)
	})
}

func TestAPostponedLogKeepsItsPlace(t *testing.T) {
	t.Parallel()
	a, b, later := &Log{}, &Log{}, &Log{}
	var q logQueue
	q.add(later)
	q.add(b)
	q.requeueFirst([]*Log{a, b})
	q.add(a)
	if !slices.Equal(q.logs, []*Log{a, b, later}) {
		t.Fatalf("the queue has %d logs, want the two postponed ones and then the later one", len(q.logs))
	}
}

func TestOnlyManyBusyLogsMakeAWideJournal(t *testing.T) {
	inManyLogs(t, pace.FewFiles+6, func(t *testing.T, m *manyLogs, _ *vfs.Faulty) {
		m.produce(m.logs, 5, 5*time.Second)
		assert.Equal(t, "the journal of many quiet logs is small", m.journalSize() < manyLogsJournal, true)
		m.produce(m.logs[:pace.FewFiles], 100, time.Millisecond)
		assert.Equal(t, "the journal of few busy logs", m.journalSize(), manyLogsJournal)
		m.produce(m.logs, 300, time.Millisecond)
		assert.Equal(t, "the journal of many busy logs", m.journalSize(), manyLogsWideJournal)
		time.Sleep(eraseAfter)
		assert.Equal(t, "the journal after that load", m.journalSize(), manyLogsJournal)
		assert.NoError(t, m.d.Err())
	})
}

func TestCheckpointsGoOnWhileTheJournalGrows(t *testing.T) {
	inManyLogs(t, pace.FewFiles+6, func(t *testing.T, m *manyLogs, disk *vfs.Faulty) {
		m.produce(m.logs, 1, time.Second)
		filled := make(chan struct{})
		defer close(filled)
		var isGrowing atomic.Bool
		disk.Add(vfs.Rule{Ops: vfs.OpCreate, Path: "commits.*", Before: func(vfs.Call) {
			isGrowing.Store(true)
			<-filled
		}})

		m.produce(m.logs, 20, time.Millisecond)
		assert.Equal(t, "the journal is growing", isGrowing.Load(), true)
		if written := m.d.backlog.journalled.Load(); written < 2*m.journalSize() {
			t.Errorf("a journal of %d bytes has taken only %d bytes", m.journalSize(), written)
		}
	})
}

func TestRecordsLeaveABusyWideJournalWithinAMinute(t *testing.T) {
	inManyLogs(t, pace.FewFiles+6, func(t *testing.T, m *manyLogs, disk *vfs.Faulty) {
		secret := func(l *Log) []byte { return []byte(l.name.String() + " at ") }
		journalHas := func(l *Log) (found bool) {
			for _, path := range m.d.journal.files.Paths() {
				found = found || bytes.Contains(assert.Must(vfs.ReadFile(disk, path)), secret(l))
			}
			return found
		}
		m.produce(m.logs, 300, time.Millisecond)
		assert.Equal(t, "the journal has the records", journalHas(m.logs[0]), true)

		// Each checkpoint takes about three seconds from now on.
		disk.Add(vfs.Rule{Ops: vfs.OpSync, Path: "*.log", Before: func(vfs.Call) { time.Sleep(400 * time.Millisecond) }})
		m.produce(m.logs[1:], 51, time.Second)
		assert.Equal(t, "the journal has the records", journalHas(m.logs[0]), false)
	})
}

// Goal: every acknowledged record of many logs survives a power cut, with one disk and with two.
// Method: logs are created, rolled and appended to in numbers that make commits take turns,
// checkpoints take steps, and the journal grow and shrink. The disks are copied at random calls, as a
// power cut leaves them. Each copy must open without damage, and have what was flushed before.
func TestSimManyLogs(t *testing.T) {
	t.Parallel()
	for seed := range seeds.All(t, 2, 200) {
		synctest.Test(t, func(t *testing.T) {
			s := &manyLogsSim{t: t, random: rand.New(rand.NewPCG(seed, 7)), cutRandom: rand.New(rand.NewPCG(seed, 8))}
			if seed%2 == 1 {
				s.journalDir = "/journal/a"
			}
			s.run()
			for _, cut := range s.cuts {
				s.verify(seed, cut)
			}
		})
	}
}

type manyLogsSim struct {
	t          *testing.T
	random     *rand.Rand
	journalDir string

	mu        sync.Mutex // guards what follows, which the directory's goroutines use
	cutRandom *rand.Rand
	cuts      []manyLogsCut
}

// manyLogsCut is what a power cut has left of the disks, and the flushed ends before the cut.
type manyLogsCut struct {
	call         vfs.Call
	data, second *vfs.Mem
	flushed      []int64
}

func (s *manyLogsSim) run() {
	data, second := vfs.NewMemWith(vfs.DrawRules(s.random.Int64N)), vfs.NewMemWith(vfs.DrawRules(s.random.Int64N))
	disks := []*vfs.Faulty{vfs.NewFaulty(data), vfs.NewFaulty(second)}
	m := startManyLogs(s.t, assert.Must(simvolume.Mount(disks[0], "/journal", disks[1])), s.journalDir, pace.FewFiles+6+s.random.IntN(20))
	defer m.d.Abandon()

	// Every change takes the lock, so none begins between the two copies.
	mayCut := func(c vfs.Call) {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.cutRandom.IntN(cutOdds(c)) != 0 {
			return
		}
		cut := manyLogsCut{call: c}
		for _, l := range m.logs {
			cut.flushed = append(cut.flushed, l.flushed.Load())
		}
		cut.data, cut.second = data.CrashClone(s.cutRandom.Int64N), second.CrashClone(s.cutRandom.Int64N)
		s.cuts = append(s.cuts, cut)
	}
	for _, disk := range disks {
		disk.Add(vfs.Rule{Ops: vfs.AnyChange, Before: mayCut})
	}

	for range 2 {
		m.produce(m.logs, 1, time.Millisecond)
		m.produce(m.logs, 50+s.random.IntN(30), time.Millisecond)
		assert.Equal(s.t, "the journal is wide", m.journalSize() > manyLogsJournal, true)
		time.Sleep(eraseAfter)
		for _, l := range m.logs[s.random.IntN(logsPerTurn):] {
			assert.NoError(s.t, l.Roll())
		}
		m.epoch++
	}
	m.produce(m.logs, 1, time.Millisecond)
}

// cutOdds returns in how many calls of a kind the power is cut once. Rare calls get more cuts.
func cutOdds(c vfs.Call) int {
	switch {
	case c.Op == vfs.OpRemove && strings.Contains(c.Path, "commits."):
		return 4
	case strings.HasSuffix(c.Path, "/head"):
		return 30
	case c.Op == vfs.OpSyncDir:
		return 150
	case c.Op == vfs.OpSync:
		return 600
	}
	return 10_000
}

func (s *manyLogsSim) verify(seed uint64, cut manyLogsCut) {
	m := startManyLogs(s.t, assert.Must(simvolume.Mount(cut.data, "/journal", cut.second)), s.journalDir, len(cut.flushed))
	defer m.d.Abandon()
	for i, l := range m.logs {
		batches := assert.Must(readBatches(l))
		if int64(len(batches)) < cut.flushed[i] {
			s.t.Fatalf("seed %d, cut at %v %s: %s has %d records, want %d", seed, cut.call.Op, cut.call.Path, l.name, len(batches), cut.flushed[i])
		}
		for offset, b := range batches {
			if !bytes.Contains(b.bytes, recordOf(l, int64(offset))) {
				s.t.Fatalf("seed %d, cut at %v %s: %s has another record at %d", seed, cut.call.Op, cut.call.Path, l.name, offset)
			}
		}
	}
}
