// SPDX-License-Identifier: Apache-2.0

package group

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/coord"
	"gregor/internal/broker/coord/group/classic"
	"gregor/internal/broker/coord/group/consumer"
	"gregor/internal/broker/coord/group/record"
	"gregor/internal/protocol/apierror"
)

// The requests of consumer groups, and their changes from and to classic groups.

// readConsumer decodes a record of a consumer group.
func (s *Shard) readConsumer(r coord.Record) (string, groupChange, error) {
	c, err := record.Decode(r.Key, r.Value)
	if err != nil {
		return "", nil, err
	}
	create := func() *consumer.Group { return consumer.New(&s.cfg.Consumer, s.cluster, c.Group) }
	return c.Group, changeBy(s, c.Group, c.Value == nil, create, func(g *consumer.Group) bool { return g.Apply(c) }), nil
}

// consumer returns the written group if it is a consumer group, or nil.
func (s *Shard) consumer(id string) *consumer.Group {
	g, _ := s.group(id).(*consumer.Group)
	return g
}

// consumerResult completes the decision of a consumer group.
func (s *Shard) consumerResult(e *entry, g *consumer.Group, r coord.Result) coord.Result {
	s.setTimer(e)
	s.stats.Rebalances += g.Rebalances()
	e.conversion = g.Converted()
	if e.conversion != nil {
		r.OnCommitted = func(time.Time, bool, error) coord.Result {
			e.conversion = nil // it could not be written
			return coord.Result{}
		}
	}
	return e.watchSize(r)
}

// begin starts the classic group that a consumer group has become: with a rebalance, because members
// may still own partitions that others are to have.
func (e *entry) begin() {
	g, ok := e.group.(*classic.Group)
	if c := e.conversion; ok && c != nil {
		e.conversion = nil
		*g.History() = c.History
		g.Loaded(c.At)
		if c.Rebalance {
			g.Rebalance(c.At, c.Why)
		}
	}
}

// ConsumerHeartbeat handles a valid ConsumerGroupHeartbeat (see consumer.Validate), and answers with
// a *kmsg.ConsumerGroupHeartbeatResponse.
func (s *Shard) ConsumerHeartbeat(now time.Time, req *kmsg.ConsumerGroupHeartbeatRequest, who consumer.Caller) coord.Result {
	id, joining := req.Group, req.MemberEpoch == 0
	old := s.group(id)
	if g, ok := old.(*consumer.Group); ok {
		return s.consumerResult(s.groups[id], g, g.Heartbeat(now, req, who))
	}

	if !joining {
		if old == nil {
			return coord.Result{Err: apierror.New(kerr.GroupIDNotFound, "Consumer group %s not found.", id)}
		}
		return coord.Result{Err: apierror.New(kerr.GroupIDNotFound, "Group %s is not a consumer group.", id)}
	}

	g := consumer.New(&s.cfg.Consumer, s.cluster, id)
	var before []coord.Record
	from, _ := old.(*classic.Group)
	switch {
	case old == nil && s.isForQueue(id):
		return coord.Result{Err: errForQueue(id)}
	case old == nil:
	case from == nil:
		return coord.Result{Err: apierror.New(kerr.GroupIDNotFound, "Group %s is not a consumer group.", id)}
	case from.CheckDelete() == nil: // it is empty
		before, from = from.Tombstones(), nil
	default:
		var upgrade coord.Result
		g, upgrade = consumer.Upgrade(&s.cfg.Consumer, s.cluster, id, from, now)
		if upgrade.Err != nil {
			return upgrade
		}
		before = append(from.Tombstones(), upgrade.Records...)
	}

	r := g.Heartbeat(now, req, who)
	if r.Err != nil {
		if from != nil {
			r.Notes = consumer.UpgradeRefusal(id, from, r.Err.Error())
		}
		return r
	}

	if from != nil {
		r.Answers = from.RefuseAll(kerr.RebalanceInProgress).Answers
		r.Notes = append(r.Notes, coord.Note{
			Text: "group changed to the consumer protocol", Subject: id, Generation: g.Generation(), Reason: "a member joined with it",
		})
	}
	r.Records = append(before, r.Records...)
	if old == nil {
		r = s.withFirstOffsets(now, id, r)
	}
	s.stats.Rebalances += g.Rebalances()
	return s.creates(id, g.Unwritten(), r)
}

// PatternsResolved stores the topics that match the patterns of a group, and answers with true.
func (s *Shard) PatternsResolved(now time.Time, group string, found map[string]*consumer.Pattern) coord.Result {
	g, ok := s.group(group).(*consumer.Group)
	if !ok {
		return coord.Result{Reply: true}
	}
	r := s.consumerResult(s.groups[group], g, g.PatternsResolved(now, found))
	r.Reply = true
	return r
}

// DescribeConsumer describes a committed consumer group.
func (s *Shard) DescribeConsumer(id string) kmsg.ConsumerGroupDescribeResponseGroup {
	if e := s.groups[id]; e != nil && e.visible != nil {
		if g, ok := e.visible.(*consumer.Group); ok {
			return g.Describe()
		}
		return notDescribed(id, "Group "+id+" is not a consumer group.")
	}
	return notDescribed(id, "Group "+id+" not found.")
}

func notDescribed(id, why string) kmsg.ConsumerGroupDescribeResponseGroup {
	d := kmsg.NewConsumerGroupDescribeResponseGroup()
	d.Group, d.ErrorCode, d.ErrorMessage = id, kerr.GroupIDNotFound.Code, &why
	return d
}

// CheckFetch checks whether the member that asks for offsets may read them.
func (s *Shard) CheckFetch(v View, req *kmsg.OffsetFetchRequestGroup) error {
	if s.awaitsRestore(req) {
		return kerr.CoordinatorLoadInProgress
	}
	e := s.groups[req.Group]
	if e == nil {
		return nil
	}
	g := e.visible
	if v == Written {
		g = e.group
	}
	if c, ok := g.(recorded); ok {
		return c.CheckFetch(req)
	}
	return nil
}
