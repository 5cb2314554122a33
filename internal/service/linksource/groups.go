// SPDX-License-Identifier: Apache-2.0

package linksource

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/link/plan"
	"gregor/internal/client/fetch"
)

// groupsAtOnce bounds the size of one answer with offsets.
const groupsAtOnce = 500

// Groups lists the groups before it reads their offsets, so the offsets of one without members are its last.
func (s *source) Groups(ctx context.Context, wanted func(id string) bool) ([]plan.SourceGroup, error) {
	c, err := s.connect()
	if err != nil {
		return nil, err
	}
	listed, err := kmsg.NewPtrListGroupsRequest().RequestWith(ctx, c)
	if err == nil {
		err = kerr.ErrorForCode(listed.ErrorCode)
	}
	if err != nil {
		return nil, s.explain(err)
	}
	groups := map[string]*plan.SourceGroup{}
	var committing, sharing, stateless []string
	for _, l := range listed.Groups {
		if !wanted(l.Group) || groups[l.Group] != nil {
			continue
		}
		g := &plan.SourceGroup{
			ID: l.Group, Share: strings.EqualFold(l.GroupType, "share"), Members: hasMembers(l.GroupState),
			Standalone: l.ProtocolType == "", Err: fetch.ErrIncomplete,
		}
		groups[g.ID] = g
		if l.GroupState == "" {
			stateless = append(stateless, g.ID)
		}
		if g.Share {
			sharing = append(sharing, g.ID)
		} else {
			committing = append(committing, g.ID)
		}
	}

	for some := range slices.Chunk(stateless, groupsAtOnce) {
		readStates(ctx, c, some, groups)
	}
	for some := range slices.Chunk(committing, groupsAtOnce) {
		s.readOffsets(ctx, c, some, groups)
	}
	for some := range slices.Chunk(sharing, groupsAtOnce) {
		s.readStartOffsets(ctx, c, some, groups)
	}
	var all []plan.SourceGroup
	for _, id := range slices.Sorted(maps.Keys(groups)) {
		slices.SortFunc(groups[id].Offsets, func(a, b plan.GroupOffset) int {
			return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
		})
		all = append(all, *groups[id])
	}
	return all, nil
}

// hasMembers is also true for a state that is not known.
func hasMembers(state string) bool { return state != "Empty" && state != "Dead" }

// readStates is for Kafka before 2.6, which lists groups without their states.
func readStates(ctx context.Context, c *connection, ids []string, groups map[string]*plan.SourceGroup) {
	req := kmsg.NewPtrDescribeGroupsRequest()
	req.Groups = ids
	for _, shard := range c.RequestSharded(ctx, req) {
		if shard.Err != nil {
			continue
		}
		for _, answer := range shard.Resp.(*kmsg.DescribeGroupsResponse).Groups {
			if g := groups[answer.Group]; g != nil && answer.ErrorCode == 0 {
				g.Members = hasMembers(answer.State)
			}
		}
	}
}

// readOffsets asks for stable offsets: an older one would make a program repeat the output of its last transaction.
func (s *source) readOffsets(ctx context.Context, c *connection, ids []string, groups map[string]*plan.SourceGroup) {
	req := kmsg.NewPtrOffsetFetchRequest()
	req.RequireStable = true
	for _, id := range ids {
		asked := kmsg.NewOffsetFetchRequestGroup()
		asked.Group = id
		req.Groups = append(req.Groups, asked)
	}
	for _, shard := range c.RequestSharded(ctx, req) {
		if shard.Err != nil {
			for _, asked := range shard.Req.(*kmsg.OffsetFetchRequest).Groups {
				groups[asked.Group].Err = s.explain(shard.Err)
			}
			continue
		}
		for _, answer := range shard.Resp.(*kmsg.OffsetFetchResponse).Groups {
			if g := groups[answer.Group]; g != nil {
				addOffsets(g, &answer)
			}
		}
	}
}

func addOffsets(g *plan.SourceGroup, answer *kmsg.OffsetFetchResponseGroup) {
	g.Err = refusal(answer.ErrorCode, "Describe")
	for _, t := range answer.Topics {
		for _, p := range t.Partitions {
			switch {
			case p.ErrorCode == kerr.UnstableOffsetCommit.Code:
				g.Unstable = true
			case p.ErrorCode != 0:
				g.Err = refusal(p.ErrorCode, "Describe")
			case t.Topic == "":
				g.Err = kerr.UnknownTopicID
			case p.Offset >= 0 && p.Partition >= 0:
				offset := plan.GroupOffset{Topic: t.Topic, Partition: p.Partition, Offset: p.Offset}
				if p.Metadata != nil {
					offset.Metadata = *p.Metadata
				}
				g.Offsets = append(g.Offsets, offset)
			}
		}
	}
}

func (s *source) readStartOffsets(ctx context.Context, c *connection, ids []string, groups map[string]*plan.SourceGroup) {
	req := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	for _, id := range ids {
		req.Groups = append(req.Groups, kmsg.DescribeShareGroupOffsetsRequestGroup{GroupID: id})
	}
	for _, shard := range c.RequestSharded(ctx, req) {
		if shard.Err != nil {
			for _, asked := range shard.Req.(*kmsg.DescribeShareGroupOffsetsRequest).Groups {
				groups[asked.GroupID].Err = s.explain(shard.Err)
			}
			continue
		}
		for _, answer := range shard.Resp.(*kmsg.DescribeShareGroupOffsetsResponse).Groups {
			if g := groups[answer.GroupID]; g != nil {
				addStartOffsets(g, &answer)
			}
		}
	}
}

func addStartOffsets(g *plan.SourceGroup, answer *kmsg.DescribeShareGroupOffsetsResponseGroup) {
	g.Lags = map[plan.TopicPartition]int64{}
	g.Err = refusal(answer.ErrorCode, "Describe")
	for _, t := range answer.Topics {
		for _, p := range t.Partitions {
			switch {
			case p.ErrorCode != 0:
				g.Err = refusal(p.ErrorCode, "Describe")
			case p.StartOffset >= 0 && p.Partition >= 0:
				g.Offsets = append(g.Offsets, plan.GroupOffset{Topic: t.Topic, Partition: p.Partition, Offset: p.StartOffset})
				if p.Lag >= 0 {
					g.Lags[plan.TopicPartition{Topic: t.Topic, Partition: p.Partition}] = p.Lag
				}
			}
		}
	}
}
