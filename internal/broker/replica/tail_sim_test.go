// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/storage"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

// Goal: when replicas with tails are killed, nothing acknowledged is lost, all stay eligible, and no offset is used
// twice in a leader epoch.
// Method: three tables have a durable topic and another one. The leader, or all three, are killed under load with
// mixed acks, often when followers have fetched what the leader has only in memory. The controller raises no epoch by itself.

type killSim struct {
	t     *testing.T
	rng   *rand.Rand
	c     *cluster
	disks [4]*vfs.Mem // by node id
	next  int
	// promised has the first value of each acknowledged batch, and assigned the places of all batches.
	promised map[string][]value
	assigned map[string]bool
}

var killSimTopics = []string{"durable", "cached"}

func newKillSim(t *testing.T, seed uint64) *killSim {
	s := &killSim{t: t, rng: rand.New(rand.NewPCG(seed, 9)), c: newCluster(t, 0)}
	s.promised = map[string][]value{}
	s.assigned = map[string]bool{}
	s.c.journalBytes = 256 << 10
	s.c.tails = storage.NewTailPool(64*vfs.SectorSize, vfs.SectorSize)
	for id := int32(1); id <= 3; id++ {
		s.disks[id] = vfs.NewMem()
		s.disks[id].SetCacheID("boot")
		s.c.start(id, s.disks[id])
	}

	for i, name := range killSimTopics {
		s.c.topic(byte(i+1), name, 1, func(x *TopicConfig) { x.Log.Durable = name == "durable" })
		s.c.elect(byte(i+1), 2, 1, 2, 3) // This member leaves commits to its callers.
	}
	return s
}

func (s *killSim) leader(topic string) *Partition {
	p := s.c.member(2).table.Named(topic, 0)
	s.c.eventually("a leader", func() bool { _, leads := p.LeaderEpoch(); return leads })
	return p
}

// append starts no commit.
func (s *killSim) append(topic string, acks int16) (Result, value) {
	s.next++
	text := fmt.Sprintf("%0*d", 300+s.rng.IntN(400), s.next)
	b := batch.NewBuilder(batch.None)
	b.Append(time.Now().UnixMilli(), nil, []byte(text))
	r, err := s.leader(topic).Append(built(s.t, b), acks, AppendOptions{ExpectedEpoch: NoEpoch, CallerCommits: true})
	assert.NoError(s.t, err)

	place := fmt.Sprintf("offset %d of %s in epoch %d", r.BaseOffset, topic, r.LeaderEpoch)
	if s.assigned[place] {
		s.t.Fatalf("%s is used twice", place)
	}
	s.assigned[place] = true
	return r, value{offset: r.BaseOffset, text: text}
}

func (s *killSim) produce(topic string, acks int16) {
	r, v := s.append(topic, acks)
	if acks == -1 {
		s.c.member(2).dir.Commit()
		assert.NoError(s.t, s.leader(topic).Wait(s.t.Context(), r.LastOffset+1, r.LeaderEpoch))
	}
	s.promised[topic] = append(s.promised[topic], v)
}

// round returns whether the leader has lost records that it had appended.
func (s *killSim) round() bool {
	for range 10 + s.rng.IntN(15) {
		for _, topic := range killSimTopics {
			s.produce(topic, -1)
		}
	}
	s.produce("cached", 1)
	s.append("durable", -1)
	if s.rng.IntN(3) == 0 {
		s.produce("durable", 1)
	}
	end := s.leader("durable").LogEnd()
	if s.rng.IntN(3) > 0 {
		s.c.eventually("a fetch", func() bool { return s.c.member(1).table.Named("durable", 0).LogEnd() == end })
	}

	killed := []int32{2, 1, 3}[:1+2*s.rng.IntN(2)]
	for _, id := range killed {
		s.c.member(id).stop(false)
	}
	for _, id := range killed {
		if losses := s.c.start(id, s.disks[id]).table.Losses(); len(losses) > 0 {
			s.t.Fatalf("node %d gives up its place in the ISR: %v", id, losses)
		}
	}
	return s.leader("durable").LogEnd() < end
}

func (s *killSim) verify(topic string) {
	s.produce(topic, -1)
	s.c.same(topic, s.leader(topic).LogEnd())

	got := assert.Must(readAll(s.leader(topic), 0, ReadUncommitted))
	for _, want := range s.promised[topic] {
		if !slices.ContainsFunc(got, func(v value) bool { return v.offset == want.offset && v.text == want.text }) {
			s.t.Fatalf("the acknowledged record at offset %d of %s is lost", want.offset, topic)
		}
	}
}

func TestSimKillsWithTails(t *testing.T) {
	t.Parallel()
	lostEnds := 0
	for seed := range seeds.All(t, 6, 5) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			s := newKillSim(t, seed)
			defer s.c.close()
			for range 4 {
				if s.round() {
					lostEnds++
				}
			}
			for _, topic := range killSimTopics {
				s.verify(topic)
			}
		})
	}

	if !seeds.One() && lostEnds == 0 {
		t.Error("no kill has lost a tail")
	}
}

func TestAReplicaWithoutItsJournalReportsALoss(t *testing.T) {
	t.Parallel()
	s := newKillSim(t, 1)
	defer s.c.close()
	log := s.c.member(3).table.Named("durable", 0).Log()
	s.c.eventually("records that only the journal has", func() bool {
		s.produce("durable", -1)
		return assert.Must(s.disks[3].Stat("/d3/durable-0/00000000000000000000.log")).Size() < log.Size()
	})

	s.c.member(3).stop(false)
	remove(t, s.disks[3], "/d3/"+storage.JournalName)
	remove(t, s.disks[3], "/d3/gregor-durable-points") // They may or may not show the loss, because they lag behind.
	losses := s.c.start(3, s.disks[3]).table.Losses()
	if !slices.Contains(losses, Loss{Place: Place{Topic: meta.UUID{1}}}) {
		t.Errorf("losses = %v, want one of the durable topic", losses)
	}
}
