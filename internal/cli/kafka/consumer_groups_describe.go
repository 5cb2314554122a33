// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/internal/cli/kafka/java"
	"gregor/internal/client"
	"gregor/internal/client/admin"
)

// describeGroups describes groups of either protocol, in the order of their ids. It fails for the first that it cannot describe.
func (t *groupsTool) describeGroups(ctx context.Context, ids []string) ([]*admin.Group, error) {
	groups, err := admin.DescribeConsumerGroups(ctx, t.cl, ids)
	if err != nil {
		return nil, java.Exception(client.RequestError(err, "describeGroups"))
	}
	for _, g := range groups {
		if g.Err != nil {
			return nil, java.Exception(g.Err)
		}
	}
	return groups, nil
}

// epochText is the text of an epoch, which only the groups of the consumer protocol have.
func epochText(g *admin.Group, epoch int32) string {
	if g.Type != admin.ConsumerGroup {
		return noValue
	}
	return strconv.Itoa(int(epoch))
}

func partitionsOf(set kadm.TopicsSet) (list []client.TopicPartition) {
	set.Each(func(topic string, partition int32) {
		list = append(list, client.TopicPartition{Topic: topic, Partition: partition})
	})
	return list
}

// warnAboutState says on standard error what is unusual about a group's state.
func (t *groupsTool) warnAboutState(g *admin.Group, rows int) bool {
	switch g.State {
	case "Dead":
		t.problem("Consumer group '" + g.ID + "' does not exist.")
		return false
	case "Empty":
		t.env.warnf("\nConsumer group '%s' has no active members.", g.ID)
	case "PreparingRebalance", "CompletingRebalance", "Assigning", "Reconciling":
		t.env.warnf("\nWarning: Consumer group '%s' is rebalancing.", g.ID)
	}
	return rows > 0
}

func (t *groupsTool) doDescribe(ctx context.Context) error {
	ids, err := t.wanted(ctx)
	if err != nil {
		return err
	}
	groups, err := t.describeGroups(ctx, ids)
	if err != nil {
		return err
	}
	switch {
	case t.members.Given:
		for _, g := range groups {
			t.printMembers(g)
		}
	case t.state.Given:
		for _, g := range groups {
			t.printState(g)
		}
	default:
		// As in Kafka, nothing is printed unless the offsets of all groups are known.
		tables := make([][][]string, len(groups))
		for i, g := range groups {
			if tables[i], err = t.offsetRows(ctx, g); err != nil {
				return err
			}
		}
		for i, g := range groups {
			t.printOffsets(g, tables[i])
		}
	}
	return nil
}

func (t *groupsTool) printState(g *admin.Group) {
	if !t.warnAboutState(g, 1) {
		return
	}
	where := fmt.Sprintf("%s:%d  (%d)", g.Coordinator.Host, g.Coordinator.Port, g.Coordinator.NodeID)
	groupWidth, coordinatorWidth := max(15, len(g.ID)), max(25, len(where))
	n := strconv.Itoa(len(g.Members))
	row := func(group, coordinator, assignor, state, epoch, target, members string) {
		t.env.printf("\n%-*s %-*s %-20s %-20s", groupWidth, group, coordinatorWidth, coordinator, assignor, state)
		if t.verbose.Given {
			t.env.printf(" %-15s %-25s", epoch, target)
		}
		t.env.printf(" %s", members)
	}
	row("GROUP", "COORDINATOR (ID)", "ASSIGNMENT-STRATEGY", "STATE", "GROUP-EPOCH", "TARGET-ASSIGNMENT-EPOCH", "#MEMBERS")
	row(g.ID, where, cmp.Or(g.Assignor, noValue), g.State, epochText(g, g.Epoch), epochText(g, g.TargetEpoch), n)
	t.env.printf("\n")
}

func assignmentText(assigned kadm.TopicsSet) string {
	if len(assigned) == 0 {
		return noValue
	}
	var words []string
	for _, topic := range assigned.Sorted() {
		words = append(words, topic.Topic+":"+java.CommaList(topic.Partitions))
	}
	slices.Sort(words)
	return strings.Join(words, ";")
}

func (t *groupsTool) printMembers(g *admin.Group) {
	const ( // the columns
		group = iota
		id
		instance
		host
		clientID
		count
		epoch
		assigned
		targetEpoch
		target
		upgraded
	)
	rows := [][]string{{
		"GROUP", "CONSUMER-ID", "GROUP-INSTANCE-ID", "HOST", "CLIENT-ID", "#PARTITIONS",
		"CURRENT-EPOCH", "CURRENT-ASSIGNMENT", "TARGET-EPOCH", "TARGET-ASSIGNMENT", "UPGRADED",
	}}
	widths := []int{15, 15, 17, 15, 15, 15, 15, 20, 15, 20, 0}

	t.warnAboutState(g, len(g.Members))
	static := false
	protocols := map[string]bool{}
	for _, m := range g.Members {
		row := []string{
			g.ID, m.ID, *cmp.Or(m.InstanceID, new("")), m.Host, m.Client, strconv.Itoa(len(partitionsOf(m.Assigned))),
			epochText(g, m.Epoch), assignmentText(m.Assigned), epochText(g, g.TargetEpoch), assignmentText(m.Target), noValue,
		}
		if m.Protocol != "" {
			row[upgraded] = strconv.FormatBool(m.Protocol == admin.ConsumerGroup)
			protocols[m.Protocol] = true
		}
		for _, i := range []int{group, id, instance, host, clientID, assigned, target} {
			widths[i] = max(widths[i], len(row[i]))
		}
		static = static || row[instance] != ""
		rows = append(rows, row)
	}

	t.env.println("")
	for _, row := range rows {
		for _, i := range []int{group, id, instance, host, clientID, count} {
			if i != instance || static {
				t.env.printf("%-*s ", widths[i], row[i])
			}
		}
		if t.verbose.Given {
			for _, i := range []int{epoch, assigned, targetEpoch} {
				t.env.printf("%-*s ", widths[i], row[i])
			}
			t.env.printf("%-*s", widths[target], row[target])
			if len(protocols) > 1 {
				t.env.printf(" %s", row[upgraded])
			}
		}
		t.env.println("")
	}
}

// offsetRows are the rows of --offsets: members with the most partitions
// first, then what no member owns.
func (t *groupsTool) offsetRows(ctx context.Context, g *admin.Group) ([][]string, error) {
	committed, err := t.committed(ctx, g.ID)
	if err != nil {
		return nil, err
	}

	members := slices.DeleteFunc(slices.Clone(g.Members), func(m admin.Member) bool { return len(partitionsOf(m.Assigned)) == 0 })
	slices.SortStableFunc(members, func(a, b admin.Member) int { return len(partitionsOf(b.Assigned)) - len(partitionsOf(a.Assigned)) })
	topics := map[string]bool{}
	owned := map[client.TopicPartition]bool{}
	for _, m := range members {
		for _, tp := range partitionsOf(m.Assigned) {
			topics[tp.Topic] = true
			owned[tp] = true
		}
	}
	for tp := range committed {
		topics[tp.Topic] = true
	}

	ends := kadm.ListedOffsets{}
	if len(topics) > 0 {
		if ends, err = t.adm.ListEndOffsets(ctx, slices.Sorted(maps.Keys(topics))...); err != nil {
			return nil, java.Exception(client.RequestError(err, "listOffsets"))
		}
	}

	var rows [][]string
	add := func(list []client.TopicPartition, id, host, clientID string) {
		slices.SortFunc(list, client.ComparePartitions)
		for _, tp := range list {
			epoch, offset, end, lag := noValue, noValue, noValue, noValue
			c, has := committed[tp]
			if has {
				offset = strconv.FormatInt(c.At, 10)
				if c.LeaderEpoch >= 0 {
					epoch = strconv.Itoa(int(c.LeaderEpoch))
				}
			}
			if o, ok := ends.Lookup(tp.Topic, tp.Partition); ok && o.Err == nil {
				end = strconv.FormatInt(o.Offset, 10)
				if has {
					lag = strconv.FormatInt(o.Offset-c.At, 10)
				}
			}
			row := []string{g.ID, tp.Topic, strconv.Itoa(int(tp.Partition)), epoch, offset, end, lag, id, host, clientID}
			if !t.verbose.Given {
				row = slices.Delete(row, 3, 4)
			}
			rows = append(rows, row)
		}
	}

	for _, m := range members {
		add(partitionsOf(m.Assigned), m.ID, m.Host, m.Client)
	}
	var rest []client.TopicPartition
	for tp := range committed {
		if !owned[tp] {
			rest = append(rest, tp)
		}
	}
	add(rest, noValue, noValue, noValue)
	return rows, nil
}

func (t *groupsTool) printOffsets(g *admin.Group, rows [][]string) {
	if !t.warnAboutState(g, len(rows)) {
		return
	}
	header := []string{
		"GROUP", "TOPIC", "PARTITION", "LEADER-EPOCH", "CURRENT-OFFSET", "LOG-END-OFFSET", "LAG", "CONSUMER-ID", "HOST", "CLIENT-ID",
	}
	width := []int{15, 15, 10, 15, 15, 15, 15, 15, 15, 0}
	if !t.verbose.Given {
		header = slices.Delete(header, 3, 4)
		width = slices.Delete(width, 3, 4)
	}
	n := len(header)
	for _, row := range rows {
		for _, i := range []int{0, 1, n - 3, n - 2} {
			width[i] = max(width[i], len(row[i]))
		}
	}
	for _, row := range append([][]string{header}, rows...) {
		t.env.printf("\n")
		for i, c := range row {
			if i == n-1 {
				t.env.printf("%s", c)
			} else {
				t.env.printf("%-*s ", width[i], c)
			}
		}
	}
	t.env.printf("\n")
}
