// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/storage"
	"gregor/internal/testing/seeds"
	"gregor/internal/testing/sim/flips"
)

// TestSimTablesReplicate runs three real tables over disks in memory: records
// are produced, links are cut, nodes lose power or are killed, come back, bits
// flip on their disks meanwhile, and leaders are elected from the in-sync set. At
// each step and at the end:
//
//   - what was committed (told to acks=all, or below any high watermark) is at
//     its offset in every log that shows it;
//   - at the end, with everything healed, all replicas come to be in sync and
//     have the same bytes, with all of that.
//
// What is done follows the seed; when fetchers and committers run, on threads
// of their own, does not. A failure prints what was done and the last fetches.
func TestSimTablesReplicate(t *testing.T) {
	t.Parallel()
	committed, flipped, runs := 0, 0, 0
	for seed := range seeds.All(t, 12, 5) {
		s := newFollowSim(t, seed)
		func() {
			defer s.tell(seed) // also when something did not come to be, which ends the test
			s.run()
		}()
		if t.Failed() {
			return
		}
		committed += len(s.committed)
		flipped += s.flipped
		runs++
	}
	if !seeds.One() && committed < runs*20 {
		t.Errorf("only %d records were committed in %d runs", committed, runs)
	}
	if !seeds.One() && flipped < runs/2 {
		t.Errorf("only %d batches were damaged in %d runs", flipped, runs)
	}
	t.Logf("%d batches were damaged in %d runs", flipped, runs)
}

type followSim struct {
	t         *testing.T
	rng       *rand.Rand
	c         *cluster
	disks     map[int32]*heldSyncs
	held      map[int32]func() // lets syncs of a disk go that wait
	durable   bool
	next      int
	pending   []pendingAppend
	committed []string // value at each offset
	flipped   int      // batches

	historyMu sync.Mutex
	history   []string
}

type pendingAppend struct {
	p      *Partition
	r      Result
	values []string
}

func newFollowSim(t *testing.T, seed uint64) *followSim {
	s := &followSim{t: t, rng: rand.New(rand.NewPCG(seed, 7)), c: newCluster(t, 0), disks: map[int32]*heldSyncs{}, held: map[int32]func(){}}
	s.durable = s.rng.IntN(4) > 0
	s.c.event = s.note
	s.c.journalBytes = int64(seed%2) * 128 << 10
	if seed%4 == 1 {
		s.c.tails = storage.NewTailPool(32*vfs.SectorSize, vfs.SectorSize)
	}
	for id := int32(1); id <= 3; id++ {
		s.disks[id] = newHeldSyncs()
		s.start(id)
	}
	s.c.topic(1, "t", 1, func(x *TopicConfig) {
		x.Log.Durable, x.MinISR = s.durable, 1+s.rng.IntN(2)
		x.Log.SegmentBytes, x.Log.FileDeleteDelay = 4000, -1
		if s.c.tails != nil {
			x.Log.SegmentBytes *= 5
		}
	})
	return s
}

func (s *followSim) start(id int32) {
	if mem := s.disks[id].mem; s.c.tails != nil && mem.CacheID("") == "" {
		mem.SetCacheID(fmt.Sprint("boot ", s.rng.Uint64()))
	}
	s.c.start(id, s.disks[id])
}

// tell prints what led to a failure.
func (s *followSim) tell(seed uint64) {
	if !s.t.Failed() {
		return
	}
	s.historyMu.Lock()
	for _, h := range s.history {
		s.t.Log(h)
	}
	s.historyMu.Unlock()
	for _, e := range s.c.exchanges() {
		s.t.Log(e)
	}
	s.t.Logf("seed %d", seed)
}

func (s *followSim) note(format string, args ...any) {
	s.historyMu.Lock()
	defer s.historyMu.Unlock()
	s.history = append(s.history, time.Now().Format("05.000000 ")+fmt.Sprintf(format, args...))
}

func (s *followSim) run() {
	for range 120 {
		switch k := s.rng.IntN(100); {
		case k < 45:
			s.produce()
		case k < 62:
			time.Sleep(time.Duration(s.rng.IntN(3000)) * time.Microsecond) // replication goes on
		case k < 68:
			s.hold()
		case k < 74:
			a, b := int32(1+s.rng.IntN(3)), int32(1+s.rng.IntN(3))
			up := s.rng.IntN(3) > 0
			s.note("%d from %d: %v", a, b, up)
			s.c.link(a, b, up)
		case k < 80:
			s.elect()
		case k < 86:
			s.crash()
		case k < 95:
			s.back()
		default:
			s.tick()
		}
		s.look()
		if s.t.Failed() {
			break
		}
	}
	s.heal()
	s.c.close()
}

func (s *followSim) partition() meta.Partition {
	s.c.mu.Lock()
	defer s.c.mu.Unlock()
	return *s.c.img.TopicByID(meta.UUID{1}).Partition(0)
}

func (s *followSim) produce() {
	m := s.c.member(s.partition().Leader)
	if m == nil {
		return
	}
	p := m.table.Named("t", 0)
	n := 1 + s.rng.IntN(4)
	if s.c.tails != nil {
		n *= 25 // This makes the log busy.
	}
	b := records(s.t, s.next, n)
	r, err := p.Append(b, -1, AppendOptions{ExpectedEpoch: NoEpoch})
	if err != nil {
		s.note("append of %d: %v", s.next, err)
		return
	}
	a := pendingAppend{p: p, r: r}
	for i := range n {
		a.values = append(a.values, fmt.Sprint(s.next+i))
	}
	s.note("append of %d to %d at %d in epoch %d by %d", s.next, s.next+n-1, r.BaseOffset, r.LeaderEpoch, m.id)
	s.next += n
	s.pending = append(s.pending, a)
}

// commit notes a value as committed at an offset.
func (s *followSim) commit(offset int64, value, by string) {
	for int64(len(s.committed)) <= offset {
		s.committed = append(s.committed, "")
	}
	switch was := s.committed[offset]; {
	case was == "":
		s.committed[offset] = value
	case was != value:
		s.t.Errorf("offset %d: %s was committed, %s has %s", offset, was, by, value)
	}
}

// look takes note of what is committed now, and compares.
func (s *followSim) look() {
	s.pending = slices.DeleteFunc(s.pending, func(a pendingAppend) bool {
		if a.p.Committed(a.r.LastOffset+1, a.r.LeaderEpoch) == nil {
			for i, v := range a.values {
				s.commit(a.r.BaseOffset+int64(i), v, "an acknowledgement")
			}
			return true
		}
		return false
	})
	if s.rng.IntN(3) > 0 {
		return
	}
	for _, m := range s.c.all() {
		p := m.table.Named("t", 0)
		r := readRequest(p.LogStart(), ReadUncommitted)
		r.AnyReplica = true
		vs, err := readVia(p, r)
		if err != nil {
			continue // cut meanwhile
		}
		for _, v := range vs {
			s.commit(v.offset, v.text, fmt.Sprintf("a read at %d", m.id))
		}
	}
}

func (s *followSim) elect() {
	p := s.partition()
	var live []int32
	for _, r := range p.ISR {
		if s.c.member(r) != nil {
			live = append(live, r)
		}
	}
	if len(live) == 0 {
		return
	}
	to := live[s.rng.IntN(len(live))]
	s.note("elect %d of %v", to, p.ISR)
	s.c.commit(func(img *meta.Image) []meta.Record {
		p := *img.TopicByID(meta.UUID{1}).Partition(0)
		if !slices.Contains(p.ISR, to) {
			return nil
		}
		p.Leader = to
		p.LeaderEpoch++
		p.PartitionEpoch++
		return []meta.Record{meta.PartitionRecord{Topic: meta.UUID{1}, Partition: p}}
	})
}

// crash ends a node: by a power cut on durable topics, else by a kill, which
// leaves the page cache. With tails it is either.
// The controller takes it out of the in-sync set if
// others are in it, and has one of them lead.
func (s *followSim) crash() {
	id := int32(1 + s.rng.IntN(3))
	m := s.c.member(id)
	if m == nil {
		return
	}
	// Nothing that is flushed after the cut is told to anybody.
	m.isolate()
	s.pending = slices.DeleteFunc(s.pending, func(a pendingAppend) bool { return a.p.table == m.table })
	after := s.disks[id].mem
	if s.durable && (s.c.tails == nil || s.rng.IntN(2) == 0) {
		after = after.CrashClone(s.rng.Int64N)
	}
	s.let(id)
	m.stop(false)
	s.disks[id] = &heldSyncs{Faulty: vfs.NewFaulty(after), mem: after}
	s.note("crash of %d", id)
	if s.durable && s.rng.IntN(2) == 0 {
		s.flip(id)
	}
	s.c.commit(func(img *meta.Image) []meta.Record {
		p := *img.TopicByID(meta.UUID{1}).Partition(0)
		b := *img.Broker(id)
		b.Fenced = true
		rs := []meta.Record{meta.BrokerRecord{Broker: b}}
		if isr := slices.DeleteFunc(slices.Clone(p.ISR), func(r int32) bool { return r == id }); len(isr) > 0 && len(isr) < len(p.ISR) {
			p.ISR = isr
		}
		if p.Leader == id {
			p.Leader = meta.NoLeader
			for _, r := range p.ISR {
				if s.c.member(r) != nil {
					p.Leader = r
				}
			}
			p.LeaderEpoch++
		}
		p.PartitionEpoch++
		return append(rs, meta.PartitionRecord{Topic: meta.UUID{1}, Partition: p})
	})
}

// flip damages batches on the disk of a node that is down, each of which is valid in the log of
// another node too.
func (s *followSim) flip(id int32) {
	var others []vfs.FS
	for o := int32(1); o <= 3; o++ {
		if o != id {
			others = append(others, renamed{s.recovered(o), o, id})
		}
	}
	at, err := flips.Flip(s.disks[id].mem, fmt.Sprintf("/d%d/t-0", id), others, 1+s.rng.IntN(3), s.rng.IntN)
	if err != nil {
		s.t.Error(err)
	}
	s.flipped += len(at)
	s.note("bits flip on the disk of %d in the batches at %v", id, at)
}

// recovered returns a copy of a node's disk on which the log was recovered. (After a power cut the
// files may have valid batches that recovery removes, as others before them are missing.)
func (s *followSim) recovered(id int32) vfs.FS {
	disk := s.disks[id].mem.CrashClone(func(int64) int64 { return 0 }) // the power may go next
	d, err := storage.OpenDir(storage.DirConfig{FS: disk, Path: fmt.Sprintf("/d%d", id), NodeID: id, RetentionInterval: -1})
	if err == nil {
		_, err = d.Open(storage.Name{Topic: "t"}, meta.UUID{1}, s.c.configs["t"].Log)
		d.Abandon()
	}
	if err != nil && !errors.Is(err, storage.ErrNotFound) { // a power cut may take all of a new log
		s.t.Error(err)
	}
	return disk
}

// renamed shows the directory of node is as that of node as.
type renamed struct {
	vfs.FS
	is, as int32
}

func (r renamed) path(p string) string {
	return strings.Replace(p, fmt.Sprintf("/d%d/", r.as), fmt.Sprintf("/d%d/", r.is), 1)
}

func (r renamed) List(p string) ([]fs.DirEntry, error) { return r.FS.List(r.path(p)) }
func (r renamed) Open(p string) (vfs.File, error)      { return r.FS.Open(r.path(p)) }

func (s *followSim) back() {
	for id := int32(1); id <= 3; id++ {
		if s.c.member(id) == nil {
			s.note("%d is back", id)
			s.start(id)
			s.c.commit(func(img *meta.Image) []meta.Record {
				p := *img.TopicByID(meta.UUID{1}).Partition(0)
				if p.Leader >= 0 || !p.InSync(id) {
					return nil
				}
				p.Leader = id
				p.LeaderEpoch++
				p.PartitionEpoch++
				return []meta.Record{meta.PartitionRecord{Topic: meta.UUID{1}, Partition: p}}
			})
			return
		}
	}
}

// hold makes the syncs of a disk wait for some milliseconds, or until the node
// crashes.
func (s *followSim) hold() {
	id := int32(1 + s.rng.IntN(3))
	if !s.durable || s.c.member(id) == nil {
		return
	}
	s.let(id)
	d := time.Duration(s.rng.IntN(8000)) * time.Microsecond
	s.note("the disk of %d does not answer for %v", id, d)
	s.disks[id].hold()
	s.held[id] = sync.OnceFunc(s.disks[id].let)
	time.AfterFunc(d, s.held[id])
}

func (s *followSim) let(id int32) {
	if s.held[id] != nil {
		s.held[id]()
		s.held[id] = nil
	}
}

// tick lets lagging replicas fall out.
func (s *followSim) tick() {
	for _, m := range s.c.all() {
		m.table.Tick(time.Now().Add(11 * time.Second))
	}
}

func (s *followSim) heal() {
	for a := int32(1); a <= 3; a++ {
		s.let(a)
		for b := int32(1); b <= 3; b++ {
			s.c.link(a, b, true)
		}
	}
	for range 3 {
		s.back()
	}
	if s.t.Failed() {
		return
	}
	s.c.eventually("a leader, with all in sync", func() bool {
		p := s.partition()
		if p.Leader >= 0 && len(p.ISR) == 3 {
			_, leads := s.c.member(p.Leader).table.Named("t", 0).LeaderEpoch()
			return leads
		}
		for _, m := range s.c.all() {
			m.table.Tick(time.Now())
		}
		return false
	})
	s.produce()
	s.c.eventually("the same end everywhere", func() bool {
		end := s.c.member(1).table.Named("t", 0).LogEnd()
		for _, m := range s.c.all() {
			if p := m.table.Named("t", 0); p.LogEnd() != end || p.HighWatermark() != end {
				return false
			}
		}
		return true
	})
	s.c.eventually("repaired logs", func() bool {
		return !slices.ContainsFunc(s.c.all(), func(m *member) bool {
			r := readRequest(0, ReadUncommitted)
			r.AnyReplica = true
			_, err := readVia(m.table.Named("t", 0), r)
			return err != nil
		})
	})
	s.c.same("t", s.c.member(1).table.Named("t", 0).LogEnd())
	vs, err := readAll(s.c.member(s.partition().Leader).table.Named("t", 0), 0, ReadUncommitted)
	if err != nil {
		s.t.Error(err)
	}
	have := map[int64]bool{}
	for _, v := range vs {
		have[v.offset] = true
	}
	for o, v := range s.committed {
		if v != "" && !have[int64(o)] {
			s.t.Errorf("%s was committed at offset %d, and is lost", v, o)
		}
	}
	for _, v := range vs {
		s.commit(v.offset, v.text, "the end")
	}
}

// readVia is readAll as a request says.
func readVia(p *Partition, r ReadRequest) ([]value, error) {
	var vs []value
	for {
		got, err := p.Read(r)
		if err != nil || got.Slice.N == 0 {
			return vs, err
		}
		next := got.Slice.Next
		more, err := valuesOf(got.Slice, r.From)
		if err != nil {
			return vs, err
		}
		vs = append(vs, more...)
		r.From = next
	}
}
