// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client/admin"
	"gregor/internal/diagnose/activity"
)

const groupsPerRequest = 1000

func (b *broker) fetchGroups(ctx context.Context, m *polled, layout []*topicLayout) error {
	listed, err := kmsg.NewPtrListGroupsRequest().RequestWith(ctx, b)
	if err != nil {
		return err
	}
	var committing []string
	withMembers := map[string][]string{} // by type
	for _, l := range listed.Groups {
		g := &activity.Group{
			ID: l.Group, Type: strings.ToLower(cmp.Or(l.GroupType, "classic")), State: l.GroupState, Protocol: l.ProtocolType,
		}
		m.groups[g.ID] = g
		if g.State != "Empty" {
			withMembers[g.Type] = append(withMembers[g.Type], g.ID)
		}
		if g.Type != admin.ShareGroup {
			committing = append(committing, g.ID)
		}
	}
	for groupType, all := range withMembers {
		for ids := range slices.Chunk(all, groupsPerRequest) {
			if err := b.countMembers(ctx, m, groupType, ids); err != nil {
				return err
			}
		}
	}
	names := map[[16]byte]string{}
	for _, l := range layout {
		names[l.id] = l.name
	}
	for ids := range slices.Chunk(committing, groupsPerRequest) {
		if err := b.fetchCommits(ctx, m, ids, names); err != nil {
			return err
		}
	}
	return nil
}

func (b *broker) countMembers(ctx context.Context, m *polled, groupType string, ids []string) error {
	req := map[string]kmsg.Request{
		"classic": &kmsg.DescribeGroupsRequest{Groups: ids}, "consumer": &kmsg.ConsumerGroupDescribeRequest{Groups: ids},
		"share": &kmsg.ShareGroupDescribeRequest{GroupIDs: ids}, "streams": &kmsg.StreamsGroupDescribeRequest{Groups: ids},
	}[groupType]
	if req == nil {
		return nil
	}
	resp, err := b.Request(ctx, req)
	if err != nil {
		return err
	}
	counts := map[string]int{}
	switch r := resp.(type) {
	case *kmsg.DescribeGroupsResponse:
		for _, g := range r.Groups {
			counts[g.Group] = len(g.Members)
		}
	case *kmsg.ConsumerGroupDescribeResponse:
		for _, g := range r.Groups {
			counts[g.Group] = len(g.Members)
		}
	case *kmsg.ShareGroupDescribeResponse:
		for _, g := range r.Groups {
			counts[g.GroupID] = len(g.Members)
		}
	case *kmsg.StreamsGroupDescribeResponse:
		for _, g := range r.Groups {
			counts[g.Group] = len(g.Members)
		}
	}
	for _, id := range ids {
		m.groups[id].Members = counts[id]
	}
	return nil
}

// fetchCommits needs OffsetFetch version 8 (Kafka 3.0), which takes many groups.
func (b *broker) fetchCommits(ctx context.Context, m *polled, ids []string, topicNames map[[16]byte]string) error {
	req := kmsg.NewPtrOffsetFetchRequest()
	for _, id := range ids {
		req.Groups = append(req.Groups, kmsg.OffsetFetchRequestGroup{Group: id, MemberEpoch: -1})
	}
	resp, err := req.RequestWith(ctx, b)
	if err != nil {
		return err
	}
	now := time.Now().UnixMilli()
	for _, fetched := range resp.Groups {
		g, old := m.groups[fetched.Group], cmp.Or(b.mirror.Groups[fetched.Group], new(activity.Group))
		if g == nil {
			continue
		}
		for _, t := range fetched.Topics {
			for _, p := range t.Partitions {
				topic := cmp.Or(t.Topic, topicNames[t.TopicID])
				commit := activity.Commit{Topic: topic, Partition: p.Partition, Offset: p.Offset, Advanced: now}
				if was := findCommit(old.Commits, commit.Topic, commit.Partition); was.Offset == commit.Offset {
					commit.Advanced = was.Advanced
				}
				g.Commits = append(g.Commits, commit)
			}
		}
	}
	return nil
}
