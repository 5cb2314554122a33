// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/cli/kafka/java"
	"gregor/internal/client"
)

type describedShareGroup struct {
	kmsg.ShareGroupDescribeResponseGroup
	coordinator kgo.BrokerMetadata
}

func (t shareGroupsTool) describeGroup(ctx context.Context, id string) (g describedShareGroup, err error) {
	req := kmsg.NewPtrShareGroupDescribeRequest()
	req.GroupIDs = []string{id}
	err = client.Retry(ctx, func() error {
		shard := t.cl.RequestSharded(ctx, req)[0]
		if shard.Err != nil {
			return shard.Err
		}
		groups := shard.Resp.(*kmsg.ShareGroupDescribeResponse).Groups
		if len(groups) != 1 {
			return errors.New("the response does not describe the group")
		}
		g = describedShareGroup{groups[0], shard.Meta}
		return client.CodeError(g.ErrorCode, g.ErrorMessage)
	})
	return g, client.RequestError(err, "describeShareGroups")
}

// describeOffsets leaves out partitions with an error.
func (t shareGroupsTool) describeOffsets(ctx context.Context, id string) (map[client.TopicPartition]kadm.ShareOffset, error) {
	described, err := t.adm.DescribeShareGroupOffsets(ctx, id)
	if err != nil {
		return nil, client.RequestError(err, "describeShareGroupOffsets")
	}
	all := map[client.TopicPartition]kadm.ShareOffset{}
	for topic, partitions := range described[id].Offsets {
		for partition, o := range partitions {
			tp := client.TopicPartition{Topic: topic, Partition: partition}
			if o.Err != nil {
				t.env.warnf("%s is left out: %s", tp, client.ErrorText(o.Err))
			} else {
				all[tp] = o
			}
		}
	}
	return all, client.RequestError(described[id].Err, "describeShareGroupOffsets")
}

func (t shareGroupsTool) doDescribe(ctx context.Context) error {
	ids, err := t.selected(ctx)
	if err != nil {
		return err
	}
	groups := make([]describedShareGroup, len(ids))
	for i, id := range ids {
		if groups[i], err = t.describeGroup(ctx, id); err != nil {
			return java.Exception(err)
		}
	}
	for _, g := range groups {
		if g.GroupState == "Empty" && (t.members.Given || t.state.Given) {
			t.env.warnf("\nShare group '%s' has no active members.", g.GroupID)
		}
		switch {
		case t.members.Given:
			t.printShareMembers(g)
		case t.state.Given:
			t.printShareState(g)
		default:
			if err := t.printShareOffsets(ctx, g.GroupID); err != nil {
				return err
			}
		}
	}
	return nil
}

func (t shareGroupsTool) printShareState(g describedShareGroup) {
	coordinator := fmt.Sprintf("%s:%d  (%d)", g.coordinator.Host, g.coordinator.Port, g.coordinator.NodeID)
	t.printTable([]shareColumn{
		{"GROUP", 15, growing}, {"COORDINATOR (ID)", 25, growing}, {"STATE", 15, fixed},
		{"GROUP-EPOCH", 12, verboseOnly}, {"ASSIGNMENT-EPOCH", 17, verboseOnly}, {"#MEMBERS", 0, fixed},
	}, [][]any{{g.GroupID, coordinator, g.GroupState, g.GroupEpoch, g.AssignmentEpoch, len(g.Members)}})
}

func (t shareGroupsTool) printShareMembers(g describedShareGroup) {
	if len(g.Members) == 0 {
		return
	}
	slices.SortFunc(g.Members, func(a, b kmsg.ShareGroupDescribeResponseGroupMember) int { return cmp.Compare(a.MemberID, b.MemberID) })
	var rows [][]any
	for _, m := range g.Members {
		var assigned kadm.TopicsSet
		for _, topic := range m.Assignment.TopicPartitions {
			assigned.Add(topic.Topic, topic.Partitions...)
		}
		count := len(partitionsOf(assigned))
		text := ""
		if count > 0 {
			text = assignmentText(assigned)
		}
		rows = append(rows, []any{g.GroupID, m.MemberID, m.ClientHost, m.ClientID, count, m.MemberEpoch, text})
	}
	t.printTable([]shareColumn{
		{"GROUP", 15, growing}, {"CONSUMER-ID", 15, growing}, {"HOST", 15, growing}, {"CLIENT-ID", 15, growing},
		{"#PARTITIONS", 12, fixed}, {"MEMBER-EPOCH", 13, verboseOnly}, {"ASSIGNMENT", 0, fixed},
	}, rows)
}

func (t shareGroupsTool) printShareOffsets(ctx context.Context, id string) error {
	offsets, err := t.describeOffsets(ctx, id)
	if err != nil {
		return err
	}
	if len(offsets) == 0 {
		t.env.printf("\nShare group '%s' has no offset information.\n", id)
		return nil
	}
	var rows [][]any
	for _, tp := range client.SortedPartitions(offsets) {
		o := offsets[tp]
		known := func(n int64) any {
			if n < 0 || o.StartOffset < 0 {
				return noValue
			}
			return n
		}
		rows = append(rows, []any{id, tp.Topic, tp.Partition, known(int64(o.LeaderEpoch)), known(o.StartOffset), known(o.Lag)})
	}
	t.printTable([]shareColumn{
		{"GROUP", 15, growing}, {"TOPIC", 15, growing}, {"PARTITION", 10, fixed},
		{"LEADER-EPOCH", 13, verboseOnly}, {"START-OFFSET", 13, fixed}, {"LAG", 0, fixed},
	}, rows)
	return nil
}

// shareColumn is a column of a table of kafka-share-groups.
type shareColumn struct {
	title  string
	width  int
	layout columnLayout
}

type columnLayout int

const (
	fixed       columnLayout = iota
	growing                  // at least as wide as its longest value
	verboseOnly              // fixed, and printed with --verbose only
)

func (t shareGroupsTool) printTable(columns []shareColumn, rows [][]any) {
	lines := make([][]string, 1+len(rows))
	for i, c := range columns {
		if c.layout == verboseOnly && !t.verbose.Given {
			continue
		}
		cells := []string{c.title}
		for _, row := range rows {
			cell := fmt.Sprint(row[i])
			cells = append(cells, cell)
			if c.layout == growing {
				c.width = max(c.width, len([]rune(cell)))
			}
		}
		for n, cell := range cells {
			lines[n] = append(lines[n], fmt.Sprintf("%-*s", c.width, cell))
		}
	}
	t.env.println("")
	for _, line := range lines {
		t.env.println(strings.Join(line, " "))
	}
}
