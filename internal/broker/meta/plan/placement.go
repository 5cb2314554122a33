// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/meta"
)

// placer chooses the brokers of new partitions.
//
// Mandatory: no broker twice in a partition, and the first replica is on a broker that may lead.
// Preferred, in this order: a partition's replicas evenly over the racks, the fenced brokers of a
// rack last, and brokers evenly. Drained brokers are used only where there are no others. Brokers
// without a rack form one rack.
//
// The placer chooses all leaders first, then all second replicas, and so on. The second replica
// leads when the first fails, so the partitions that one broker or rack leads get different second
// replicas. Each choice takes the broker with the lowest cost, and among equals the next one in a
// random ring in which the racks alternate:
//
//	racks A (1, 4), B (2, 5), C (3, 6), six partitions:
//	  leaders:         1 2 3 4 5 6
//	  second replicas: 2 3 4 6 1 5    If A fails, 2 in B and 6 in C take over.
//
// Differs from Kafka, whose StripedReplicaPlacer takes the second replica from the rack after the
// leader's, so that one rack can inherit all leaders of another.
type placer struct {
	ring    []*seat
	drained []int32
	all     int
	usable  int
	random  Random
	// preferred counts the partitions that preferEvenly has given to each broker.
	preferred map[int32]int
	// maintenance is set if a broker in maintenance is placed like a fenced one, only behind a leader.
	maintenance bool
}

// seat is a broker in the ring. Its counts are of one topic, and grow with each choice.
type seat struct {
	id                int32
	index             int     // in the ring
	angle             float64 // orders the ring; from 0 to 1
	rack              *rack
	mayLead           bool
	leaders, replicas int
	seconds           tally // the second replicas of the partitions that it leads, by seat
}

type rack struct {
	index  int
	seats  []*seat
	usable int // how many of the seats may lead
	// These count the second replicas of the partitions that the rack leads, by seat and by rack.
	seconds, secondRacks tally
}

// tally counts by index. It grows on demand, because most topics use few brokers of a large cluster.
type tally []int

func (t *tally) of(index int) int {
	if index < len(*t) {
		return (*t)[index]
	}
	return 0
}

func (t *tally) add(index int) {
	*t = append(*t, make([]int, max(0, index+1-len(*t)))...)
	(*t)[index]++
}

func newPlacer(img *meta.Image, random Random) *placer {
	p := &placer{random: random, preferred: map[int32]int{}}
	var racks []*rack
	byName := map[string]*rack{}
	all := true // brokers that are drained are all there are
	othersCanLead := false
	for b := range img.Brokers() {
		all = all && (!b.Active() || Draining(img, b.ID))
		othersCanLead = othersCanLead || (b.Active() && !cordoned(b) && !Draining(img, b.ID) && !InMaintenance(img, b.ID))
	}
	for b := range img.Brokers() {
		if cordoned(b) {
			continue // it takes no new replicas
		}
		if !all && Draining(img, b.ID) {
			p.drained = append(p.drained, b.ID)
			p.all++
			continue
		}
		r := byName[b.Rack]
		if r == nil {
			r = &rack{index: len(racks)}
			byName[b.Rack] = r
			racks = append(racks, r)
		}
		p.all++
		onlyFollows := othersCanLead && InMaintenance(img, b.ID)
		p.maintenance = p.maintenance || onlyFollows
		// Differs from Kafka: a broker that is stopping counts as fenced already. Kafka
		// refuses a topic that needs all brokers while one of them stops, and clients
		// do not retry.
		s := &seat{id: b.ID, rack: r, mayLead: b.Active() && !onlyFollows}
		r.seats = append(r.seats, s)
		if s.mayLead {
			r.usable++
			p.usable++
		}
	}
	p.ring = newRing(racks, random)
	return p
}

// newRing puts the brokers of each rack at equal distances, in a random order. Each broker that may
// lead is equally likely to be first, so that small topics are spread too.
func newRing(racks []*rack, random Random) (ring []*seat) {
	for _, r := range racks {
		const steps = 1 << 30
		phase := float64(intN(random, steps)) / steps
		shuffle(r.seats, random)
		for i := range r.seats {
			r.seats[i].angle = (float64(i) + phase) / float64(len(r.seats))
		}
		ring = append(ring, r.seats...)
	}
	slices.SortStableFunc(ring, func(a, b *seat) int { return cmp.Compare(a.angle, b.angle) })

	leaders := slices.DeleteFunc(slices.Clone(ring), func(s *seat) bool { return !s.mayLead })
	if len(leaders) > 0 {
		first := slices.Index(ring, leaders[intN(random, len(leaders))])
		ring = slices.Concat(ring[first:], ring[:first])
	}
	for i, s := range ring {
		s.index = i
	}
	return ring
}

func shuffle[T any](list []T, random Random) {
	for i := range list {
		j := i + intN(random, len(list)-i)
		list[i], list[j] = list[j], list[i]
	}
}

// check tells why factor replicas cannot be placed.
func (p *placer) check(factor int) error {
	switch {
	case factor <= 0:
		return fail(kerr.InvalidReplicationFactor, "Invalid replication factor %d: the replication factor must be positive.", factor)
	case p.usable == 0:
		return fail(kerr.InvalidReplicationFactor, "All brokers are currently fenced, or have all their log directories cordoned.")
	case factor > p.all:
		return fail(kerr.InvalidReplicationFactor, "The target replication factor of %d cannot be reached because only %d broker(s) are registered or some brokers have all their log directories cordoned.", factor, p.all)
	}
	return nil
}

// countExisting makes the new partitions of a topic complement those that it has.
func (p *placer) countExisting(topic *meta.Topic) {
	byID := map[int32]*seat{}
	for _, s := range p.ring {
		byID[s.id] = s
	}

	for _, partition := range topic.Partitions() {
		var chosen []*seat
		for _, id := range partition.Replicas {
			if s := byID[id]; s != nil {
				chosen = s.join(chosen)
			}
		}
	}
}

// place picks the replicas of n partitions; check said that it can.
func (p *placer) place(factor, n int) [][]int32 {
	chosen, out := make([][]*seat, n), make([][]int32, n)
	inRing := min(factor, len(p.ring))
	for range inRing {
		for i := range chosen {
			s := p.cheapest(chosen[i])
			chosen[i] = s.join(chosen[i])
			out[i] = append(out[i], s.id)
		}
	}

	for i := range out {
		out[i] = slices.Concat(out[i], p.drained[:factor-inRing])
	}

	// Each round of leaders gets its own order. A broker fills its disks in turn, so with a fixed
	// period all its leaders could be on one disk.
	for round := range slices.Chunk(out, p.usable) {
		shuffle(round, p.random)
	}
	return out
}

// cheapest returns the broker for the next replica of a partition that has the chosen ones.
func (p *placer) cheapest(chosen []*seat) (best *seat) {
	start := 0
	if len(chosen) > 0 {
		start = chosen[len(chosen)-1].index
	}

	var lowest seatCost
	for _, arc := range [][]*seat{p.ring[start:], p.ring[:start]} {
		for _, s := range arc {
			if cost, ok := s.cost(chosen); ok && (best == nil || slices.Compare(cost[:], lowest[:]) < 0) {
				best, lowest = s, cost
			}
		}
	}
	return best
}

// seatCost has the counts to keep low, the most important one first.
type seatCost [5]int

// cost returns the cost of s as the next replica after the chosen ones, and whether s may be that.
func (s *seat) cost(chosen []*seat) (cost seatCost, ok bool) {
	if len(chosen) == 0 {
		return seatCost{s.leaders, s.replicas}, s.mayLead
	}

	inRack := 0
	for _, other := range chosen {
		if other == s {
			return cost, false
		}
		if other.rack == s.rack {
			inRack++
		}
	}
	ok = s.mayLead || inRack >= s.rack.usable
	if len(chosen) > 1 {
		return seatCost{inRack, s.replicas}, ok
	}

	leader, home := chosen[0], chosen[0].rack
	return seatCost{inRack, leader.seconds.of(s.index), home.seconds.of(s.index), home.secondRacks.of(s.rack.index), s.replicas}, ok
}

// join appends s to the replicas of a partition, and counts it.
func (s *seat) join(chosen []*seat) []*seat {
	s.replicas++
	switch len(chosen) {
	case 0:
		s.leaders++
	case 1:
		leader := chosen[0]
		leader.seconds.add(s.index)
		leader.rack.seconds.add(s.index)
		leader.rack.secondRacks.add(s.rack.index)
	}
	return append(chosen, s)
}

// preferEvenly puts the replica first whose broker is preferred least so far, if some brokers are fenced. Another
// replica leads until that broker is in sync.
//
// Differs from Kafka, which never prefers a fenced broker. The topics of coordinators are created by the first client,
// often while brokers are still starting, and those would then never coordinate anything.
func (p *placer) preferEvenly(replicas []int32) {
	if p.usable+len(p.drained) == p.all || p.maintenance {
		return
	}

	least := 0
	for i, id := range replicas {
		if p.preferred[id] < p.preferred[replicas[least]] && !slices.Contains(p.drained, id) {
			least = i
		}
	}
	replicas[0], replicas[least] = replicas[least], replicas[0]
	p.preferred[replicas[0]]++
}

// newPartition is the state of a partition that is made now; nil when none of
// its replicas may lead.
func newPartition(img *meta.Image, replicas []int32) *meta.Partition {
	p := &meta.Partition{Replicas: replicas, Dirs: make([]meta.UUID, len(replicas)), Lossless: true}
	for i, r := range replicas {
		b := img.Broker(r)
		if b == nil {
			continue
		}
		p.Dirs[i] = defaultDir(b)
		if b.Active() {
			p.ISR = append(p.ISR, r)
		}
	}
	if len(p.ISR) == 0 {
		return nil
	}
	p.Leader = p.ISR[0]
	return p
}

// defaultDir is a broker's only directory, or DirUnassigned if it has several: then the
// broker chooses one and reports it.
func defaultDir(b *meta.Broker) meta.UUID {
	if len(b.Dirs) == 1 {
		return b.Dirs[0]
	}
	return meta.DirUnassigned
}

// PlaceReplicas places n partitions of factor replicas on img's brokers like those of a new
// topic, for tools that propose assignments.
func PlaceReplicas(img *meta.Image, factor, n int, random Random) ([][]int32, error) {
	p := newPlacer(img, random)
	if err := p.check(factor); err != nil {
		return nil, err
	}
	return p.place(factor, n), nil
}
