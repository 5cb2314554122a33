// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"syscall"
	"testing"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/seeds"
)

// Goal: after a power cut at any point, whichever unsynced writes the disk has kept, nothing
// flushed is lost, offsets are dense, and a retry of a producer is recognised as a duplicate.
// Method: a random workload over a few logs on a disk in memory. At a random moment the power is
// cut (vfs.Mem.CrashClone), the directory is opened again and compared with a model; this is
// repeated several times. In some rounds the process is killed instead, or a sync fails and the
// process starts again with the page cache.

const simProducers = 3

// simNow is recent, so that no producer expires.
var simNow = time.Now().UnixMilli()

// simLog is the model of one log: the content of each batch, by offset.
type simLog struct {
	name    Name
	batches []simBatch // all batches appended and not truncated, in order
	start   int64
	seq     [simProducers]int32
	epoch   int32
}

type simBatch struct {
	first, last int64
	bytes       []byte
	producer    int
	seq         int32
	epoch       int32
}

type crashSim struct {
	t    *testing.T
	rng  *rand.Rand
	seed uint64
	mem  *vfs.Mem
	disk *vfs.Faulty // above mem
	// syncEach: files are synced one by one, not the whole file system.
	syncEach bool
	failing  bool // the next sync fails
	failed   chan struct{}
	d        *Dir
	logs     []*simLog
	open     []*Log
	// ahead is DirConfig.ZeroAhead, journal DirConfig.JournalBytes.
	ahead, journal int64
	log            bytes.Buffer
	// corruption events since the last start
	corrupt []string
}

func (s *crashSim) failf(format string, args ...any) {
	s.t.Fatalf("seed %d: %s\nhistory:\n%s", s.seed, fmt.Sprintf(format, args...), s.log.String())
}

func (s *crashSim) note(format string, args ...any) { fmt.Fprintf(&s.log, format+"\n", args...) }

func (s *crashSim) config(i int) LogConfig {
	return LogConfig{Create: true, Durable: true, SegmentBytes: int64(2000 + 1000*i), IndexInterval: 200,
		FileDeleteDelay: -1, Retention: -1}.WithDefaults()
}

func (s *crashSim) start() {
	s.corrupt = nil
	s.disk = vfs.NewFaulty(s.mem)
	if s.syncEach {
		s.disk.Add(vfs.Rule{Ops: vfs.OpSyncFS, Err: vfs.ErrUnsupported})
	}
	cfg := DirConfig{FS: s.disk, Path: "/data", NodeID: 1, ZeroAhead: s.ahead, JournalBytes: s.journal, Events: Events{
		Corrupt:   func(n Name, c *CorruptError) { s.corrupt = append(s.corrupt, c.Error()) },
		DirFailed: func(string, error) { s.failed <- struct{}{} },
	}}
	cfg.RecoveryCheckpointBytes = 1 + int64(s.seed*97%1000)
	var err error
	s.d, err = OpenDir(cfg)
	if err != nil {
		s.failf("open: %v", err)
	}
	if s.seed%3 == 0 {
		compressAlways(s.d)
	}
	s.open = s.open[:0]
	for i, m := range s.logs {
		id := testID
		id[0] = byte(i)
		l, err := s.d.Open(m.name, id, s.config(i))
		if err != nil {
			s.failf("open %s: %v", m.name, err)
		}
		s.open = append(s.open, l)
	}
	if len(s.corrupt) > 0 {
		s.failf("damage reported after a crash: %s", strings.Join(s.corrupt, "; "))
	}
}

func simRecords(p int, seq int32, rng *rand.Rand) (batch.View, int) {
	b := batch.NewBuilder(batch.None)
	b.SetProducer(int64(1000+p), 0, seq)
	n := 1 + rng.IntN(3)
	for i := range n {
		b.Append(simNow+int64(seq)+int64(i), nil, []byte(fmt.Sprintf("p%d-%d-%s", p, seq+int32(i), strings.Repeat("x", rng.IntN(200)))))
	}
	v, err := b.Bytes()
	if err != nil {
		panic(err)
	}
	return bytes.Clone(v), n
}

func (s *crashSim) append(i int) {
	m, l := s.logs[i], s.open[i]
	p := s.rng.IntN(simProducers)
	v, n := simRecords(p, m.seq[p], s.rng)
	a, err := l.Append(v, Append{LeaderEpoch: m.epoch})
	if s.failing && errors.Is(err, ErrDirFailed) {
		return
	}
	if err != nil {
		s.failf("append to %s, producer %d, sequence %d: %v", m.name, p, m.seq[p], err)
	}
	want := m.start
	if k := len(m.batches); k > 0 {
		want = m.batches[k-1].last + 1
	}
	if a.Duplicate || a.First != want || a.Last != want+int64(n)-1 {
		s.failf("append to %s: %+v, want offset %d", m.name, a, want)
	}
	m.batches = append(m.batches, simBatch{a.First, a.Last, v, p, m.seq[p], m.epoch})
	m.seq[p] += int32(n)
	s.note("append %s %d-%d producer %d", m.name, a.First, a.Last, p)
}

func (s *crashSim) step() {
	i := s.rng.IntN(len(s.logs))
	m, l := s.logs[i], s.open[i]
	switch k := s.rng.IntN(100); {
	case k < 62:
		s.append(i)
	case k < 70:
		s.d.writeRecoveryCheckpoints()
		s.note("recovery checkpoints")
	case k < 80:
		if err := l.Flush(); err != nil {
			s.failf("flush: %v", err)
		}
		l.SetHighWatermark(l.Flushed())
		s.note("flush %s %d", m.name, l.Flushed())
	case k < 84:
		m.epoch++
		if err := l.AssignEpoch(m.epoch, l.End()); err != nil {
			s.failf("epoch: %v", err)
		}
		s.note("epoch %s %d", m.name, m.epoch)
	case k < 88:
		if err := l.Roll(); err != nil {
			s.failf("roll: %v", err)
		}
		s.note("roll %s", m.name)
	case k < 91 && len(m.batches) > 3:
		// A follower's truncation, above the high watermark.
		cut := len(m.batches) - s.rng.IntN(3)
		at := m.start
		if cut > 0 {
			at = m.batches[cut-1].last + 1
		}
		if at < l.HighWatermark() {
			return
		}
		if err := l.TruncateTo(at); err != nil {
			s.failf("truncate: %v", err)
		}
		// A power cut may undo a truncation that was not synced. The model does not cover that, so
		// the truncation is synced here.
		done := s.d.committer.commitDone()
		l.markDirty()
		<-done
		s.forget(m, at)
		s.note("truncate %s to %d", m.name, at)
	case k < 94:
		if hw := l.HighWatermark(); hw > l.Start() {
			if err := l.IncrementStart(l.Start() + s.rng.Int64N(hw-l.Start()) + 1); err != nil {
				s.failf("start: %v", err)
			}
			s.note("start %s %d", m.name, l.Start())
		}
	case k < 96:
		if err := s.d.checkpoints.write(); err != nil {
			s.failf("checkpoint: %v", err)
		}
		s.note("checkpoint")
	case k < 98:
		if len(m.batches) > 0 {
			s.read(i)
		}
	default:
		if err := s.d.Close(); err != nil {
			s.failf("close: %v", err)
		}
		s.note("clean stop")
		s.start()
		s.verify(nil)
	}
}

// forget removes everything at or above end from the model, and lets producers send it again.
func (s *crashSim) forget(m *simLog, end int64) {
	for len(m.batches) > 0 {
		b := m.batches[len(m.batches)-1]
		if b.first < end {
			break
		}
		m.seq[b.producer] = b.seq
		m.batches = m.batches[:len(m.batches)-1]
	}
}

func (s *crashSim) read(i int) {
	m, l := s.logs[i], s.open[i]
	start := l.Start()
	for k := 0; k < len(m.batches); {
		b := m.batches[k]
		if b.last < start {
			k++
			continue
		}
		sl, err := l.Read(max(b.first, start), l.End(), 1500, true)
		if err != nil || sl.N == 0 {
			s.failf("read %s at %d: %d bytes, %v", m.name, b.first, sl.N, err)
		}
		got := make([]byte, sl.N)
		if _, err := sl.File.ReadAt(got, sl.Off); err != nil {
			s.failf("read file: %v", err)
		}
		sl.Release()
		for len(got) > 0 {
			if k >= len(m.batches) {
				s.failf("%s holds more than was appended", m.name)
			}
			want := m.batches[k].bytes
			if !bytes.HasPrefix(got, want) {
				s.failf("%s at %d: other bytes than were appended", m.name, m.batches[k].first)
			}
			got = got[len(want):]
			k++
		}
	}
}

// verify compares the logs with the model. Nothing below floors may be missing (nil: nothing at
// all).
func (s *crashSim) verify(floors []int64) {
	for i, m := range s.logs {
		l := s.open[i]
		end := l.End()
		last := m.start
		if k := len(m.batches); k > 0 {
			last = m.batches[k-1].last + 1
		}
		switch {
		case end > last:
			s.failf("%s ends at %d, appended were %d", m.name, end, last)
		case floors == nil && end != last:
			s.failf("%s ends at %d after a clean stop, not %d", m.name, end, last)
		case floors != nil && end < floors[i]:
			s.failf("%s ends at %d, flushed was %d", m.name, end, floors[i])
		}
		s.forget(m, end)
		if k := len(m.batches); k > 0 && m.batches[k-1].last+1 != end {
			s.failf("%s ends at %d within a batch", m.name, end)
		}
		s.read(i)
		s.repeat(i)
		for _, b := range m.batches {
			if b.first >= l.Start() && l.EpochAt(b.first) != b.epoch {
				s.failf("%s offset %d has epoch %d, not %d", m.name, b.first, l.EpochAt(b.first), b.epoch)
			}
		}
		m.epoch = max(m.epoch, l.LatestEpoch()) + 1
		if err := l.AssignEpoch(m.epoch, end); err != nil {
			s.failf("epoch: %v", err)
		}
	}
}

// repeat sends the last five batches of each producer again, and expects duplicates with the
// original offsets.
func (s *crashSim) repeat(i int) {
	m, l := s.logs[i], s.open[i]
	for p := range simProducers {
		n := 0
		for k := len(m.batches) - 1; k >= 0 && n < 5; k-- {
			b := m.batches[k]
			if b.producer != p {
				continue
			}
			n++
			if b.first < l.Start() {
				break // deleted; the producer may be forgotten
			}
			a, err := l.Append(bytes.Clone(b.bytes), Append{LeaderEpoch: m.epoch})
			if errors.Is(err, ErrOutOfOrderSequence) && n > 1 && l.Start() > m.start {
				break // older batches may lie below the start
			}
			if err != nil || !a.Duplicate || a.First != b.first || a.Last != b.last {
				s.failf("%s: repeating %d-%d (number %d from the end) of producer %d: %+v, %v", m.name, b.first, b.last, n, p, a, err)
			}
		}
	}
}

// failSync makes a sync fail, and ends the process.
func (s *crashSim) failSync() {
	s.failing = true
	defer func() { s.failing = false }()
	ops := vfs.OpSync | vfs.OpSyncFS
	if s.syncEach {
		ops = vfs.OpSync
	}
	s.disk.Add(vfs.Rule{Ops: ops, Err: syscall.EIO, Times: 1})
	for i := range s.open {
		if s.rng.IntN(3) > 0 || i == 0 {
			s.append(i)
		}
	}
	if err := s.open[0].Flush(); err != nil && !errors.Is(err, ErrDirFailed) {
		s.failf("flush: %v", err)
	}
	<-s.failed
	if err := s.d.Close(); !errors.Is(err, ErrDirFailed) {
		s.failf("close: %v", err)
	}
}

func TestSimCrash(t *testing.T) {
	t.Parallel()
	for seed := range seeds.All(t, 100, 2) {
		s := &crashSim{t: t, rng: rand.New(rand.NewPCG(seed, 1)), seed: seed, failed: make(chan struct{}, 1)}
		s.mem = vfs.NewMemWith(vfs.DrawRules(s.rng.Int64N))
		for i := range 1 + s.rng.IntN(3) {
			s.logs = append(s.logs, &simLog{name: Name{"t", int32(i)}})
		}
		s.ahead = []int64{0, 300, 1000, -1}[s.rng.IntN(4)]
		s.syncEach = s.rng.IntN(2) == 0
		s.journal = []int64{0, 64 << 10, 256 << 10}[s.rng.IntN(3)]
		s.start()
		for range 4 {
			for range s.rng.IntN(60) {
				s.step()
			}
			floors := make([]int64, len(s.logs))
			for i, l := range s.open {
				floors[i] = l.Flushed()
			}
			switch s.rng.IntN(4) {
			case 0:
				s.note("kill")
				s.d.Abandon()
				floors = nil
			case 1:
				s.note("failed sync, flushed %v", floors)
				s.failSync()
			default:
				s.note("crash, flushed %v", floors)
				old := s.mem
				s.mem = old.CrashClone(s.rng.Int64N)
				s.d.Abandon()
			}
			s.start()
			s.verify(floors)
		}
		if err := s.d.Close(); err != nil {
			s.failf("close: %v", err)
		}
	}
}
