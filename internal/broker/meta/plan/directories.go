// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/meta"
)

// DirAssignment is a broker's report that one of its replicas is in Dir.
type DirAssignment struct {
	Dir       meta.UUID
	Topic     meta.UUID
	Partition int32
}

// AssignDirs notes in which directories a broker keeps replicas. The second result has the
// error of each assignment, at the same index. A replica that is reassigned from a directory
// that is not online starts with an empty log in the new one, so it leaves the ISR and the
// ELR. If the new directory is offline, so is the replica.
func AssignDirs(img *meta.Image, broker int32, epoch int64, asked []DirAssignment, env Env) ([]meta.Record, []*kerr.Error, error) {
	if err := checkBrokerEpoch(img, broker, epoch); err != nil {
		return nil, nil, err
	}

	b := img.Broker(broker)
	var emptied bool
	s := &partitionChange{img: img, env: &env, lost: func(_ meta.UUID, _, id int32) Loss {
		if emptied && id == broker {
			return LostAll
		}
		return LostNothing
	}}

	var records []meta.Record
	errs := make([]*kerr.Error, len(asked))
	type place struct {
		topic meta.UUID
		index int32
	}
	seen := make(map[place]bool, len(asked))

	for i, a := range asked {
		t := img.TopicByID(a.Topic)
		if t == nil {
			errs[i] = kerr.UnknownTopicID
			continue
		}

		p := t.Partition(a.Partition)
		switch {
		case p == nil:
			errs[i] = kerr.UnknownTopicOrPartition
		case !p.HasReplica(broker):
			errs[i] = kerr.NotLeaderForPartition
		case seen[place{a.Topic, a.Partition}]:
			errs[i] = kerr.InvalidRequest
		}
		if errs[i] != nil {
			continue
		}

		seen[place{a.Topic, a.Partition}] = true
		from := p.Dir(broker)
		emptied = from != a.Dir && !dirOnline(b, from)
		target := *p
		target.Dirs = slices.Clone(p.Dirs)
		target.Dirs[slices.Index(p.Replicas, broker)] = a.Dir
		if next, changed := s.decide(t, a.Partition, p, target, online); changed {
			records = append(records, meta.PartitionRecord{Topic: t.ID, Index: a.Partition, Partition: next})
		}
	}
	return records, errs, nil
}

// offlineDirAdvice explains why a broker in service cannot lead a partition, if its directory is the
// reason. The result begins with a space, or is empty.
func (s *partitionChange) offlineDirAdvice(p *meta.Partition) string {
	for _, r := range p.Replicas {
		if b := s.broker(r); b != nil && b.Active() && !dirOnline(b, p.Dir(r)) {
			return " The log directory on broker " + itoa(r) + " is missing or has failed; gregor cluster status says what to do."
		}
	}
	return ""
}

// HoldsOnlyCopy tells whether a directory of a broker has the only complete replica of a partition
// that would wait for that replica.
func HoldsOnlyCopy(img *meta.Image, broker int32, dir meta.UUID, env Env) bool {
	s := &partitionChange{img: img, env: &env}
	for t, i := range img.Hosted(broker) {
		p := t.Partition(i)
		isOnly := len(p.Replicas) == 1 || needsOneOf(p, []int32{broker})
		if isOnly && p.Dir(broker) == dir && !s.uncleanAllowed(t) {
			return true
		}
	}
	return false
}

// AllowsUncleanElection tells whether a topic has unclean.leader.election.enable.
func AllowsUncleanElection(img *meta.Image, topic string, env Env) bool {
	t := img.Topic(topic)
	return t != nil && (&partitionChange{img: img, env: &env}).uncleanAllowed(t)
}
