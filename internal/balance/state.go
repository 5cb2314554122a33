// SPDX-License-Identifier: Apache-2.0

package balance

import (
	"cmp"
	"slices"
)

// state is the cluster while it is being rearranged. Brokers are numbered by
// their position in ids; moveReplica and setLeader keep all sums up to date.
type state struct {
	ids        []int32 // sorted; those that partitions name are all there
	rack       []string
	canReceive []bool // may be given replicas
	resting    []bool // is in maintenance, and is to lead nothing
	leaving    []bool // all its replicas are to be moved
	unknown    []bool // is not registered, so its rack is not known
	racks      int    // of brokers that may be given replicas
	total      []load
	partitions []*partition
	topics     []*topic
	problems   []Problem
}

// load is what one broker holds, of a topic or altogether.
type load struct {
	replicas, leaders int
	bytes             int64
}

type topic struct {
	name       string
	partitions []*partition
	perBroker  []load
}

type partition struct {
	*Partition
	topic    *topic
	replicas []int // brokers, by number; the first leads
}

func has[T comparable](list []T, x T) bool { return slices.Contains(list, x) }

func newState(c Cluster) *state {
	s := &state{}
	brokers := map[int32]Broker{}
	for _, b := range c.Brokers {
		brokers[b.ID] = b
		s.ids = append(s.ids, b.ID)
	}
	for i := range c.Partitions {
		for _, r := range c.Partitions[i].Replicas {
			if _, ok := brokers[r]; !ok { // it is not registered any more
				brokers[r] = Broker{ID: r, Leaving: true}
				s.ids = append(s.ids, r)
			}
		}
	}
	slices.Sort(s.ids)
	number := make(map[int32]int, len(s.ids))
	var racks []string
	for i, id := range s.ids {
		b := brokers[id]
		number[id] = i
		s.rack = append(s.rack, b.Rack)
		s.canReceive = append(s.canReceive, !b.Down && !b.Leaving)
		s.resting = append(s.resting, b.Maintenance)
		s.leaving = append(s.leaving, b.Leaving)
		s.unknown = append(s.unknown, !slices.Contains(c.Brokers, b))
		if s.canReceive[i] && !has(racks, b.Rack) {
			racks = append(racks, b.Rack)
		}
	}
	s.racks = len(racks)
	s.total = make([]load, len(s.ids))
	order := make([]int, len(c.Partitions))
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, func(a, b int) int {
		x, y := &c.Partitions[a], &c.Partitions[b]
		return cmp.Or(cmp.Compare(x.Topic, y.Topic), cmp.Compare(x.Index, y.Index))
	})
	for _, i := range order {
		p := &partition{Partition: &c.Partitions[i]}
		if n := len(s.topics); n == 0 || s.topics[n-1].name != p.Topic {
			s.topics = append(s.topics, &topic{name: p.Topic, perBroker: make([]load, len(s.ids))})
		}
		p.topic = s.topics[len(s.topics)-1]
		p.topic.partitions = append(p.topic.partitions, p)
		s.partitions = append(s.partitions, p)
		for k, r := range p.Replicas {
			p.replicas = append(p.replicas, number[r])
			s.addLoad(p, number[r], k == 0, 1)
		}
	}
	return s
}

// addLoad adds p to what b holds (sign 1) or takes it away (-1).
func (s *state) addLoad(p *partition, b int, leads bool, sign int) {
	for _, t := range []*load{&s.total[b], &p.topic.perBroker[b]} {
		t.replicas += sign
		t.bytes += int64(sign) * p.Bytes
		if leads {
			t.leaders += sign
		}
	}
}

// moveReplica puts broker b in the place of the k-th replica of p.
func (s *state) moveReplica(p *partition, k, b int) {
	s.addLoad(p, p.replicas[k], k == 0, -1)
	p.replicas[k] = b
	s.addLoad(p, b, k == 0, 1)
}

// setLeader makes broker b, a replica of p, the first.
func (s *state) setLeader(p *partition, b int) {
	k := slices.Index(p.replicas, b)
	for _, t := range [][]load{s.total, p.topic.perBroker} {
		t[p.replicas[0]].leaders--
		t[b].leaders++
	}
	p.replicas[0], p.replicas[k] = p.replicas[k], p.replicas[0]
}

// racksWith is on how many racks p would be with broker b as its k-th replica.
func (s *state) racksWith(p *partition, k, b int) int {
	n := 0
	for i := range p.replicas {
		first := true
		for j := range i {
			if s.rackOf(p, j, k, b) == s.rackOf(p, i, k, b) {
				first = false
				break
			}
		}
		if first {
			n++
		}
	}
	return n
}

func (s *state) rackOf(p *partition, i, k, b int) string {
	if i == k {
		return s.rack[b]
	}
	return s.rack[p.replicas[i]]
}

// takesLoad reports whether broker b may be given replicas and leaders to even out the load.
func (s *state) takesLoad(b int) bool { return s.canReceive[b] && !s.resting[b] }

// canMove tells whether the k-th replica of p can move to b: b is in service and
// has no replica of p, and p is on no fewer racks then.
func (s *state) canMove(p *partition, k, b int) bool {
	return !p.Busy && s.canReceive[b] && !has(p.replicas, b) && s.racksWith(p, k, b) >= s.racksWith(p, k, p.replicas[k])
}

func (s *state) loads() (out []Share) {
	for i, id := range s.ids {
		t := s.total[i]
		out = append(out, Share{Broker: id, Replicas: t.replicas, Leaders: t.leaders, Bytes: t.bytes})
	}
	return out
}

func (s *state) moves() (out []Move) {
	for _, p := range s.partitions {
		to := make([]int32, len(p.replicas))
		fresh := int64(0)
		for k, b := range p.replicas {
			to[k] = s.ids[b]
			if !has(p.Replicas, to[k]) {
				fresh++
			}
		}
		if !slices.Equal(to, p.Replicas) {
			out = append(out, Move{Topic: p.Topic, Index: p.Index, From: p.Replicas, To: to, Bytes: fresh * p.Bytes})
		}
	}
	return out
}
