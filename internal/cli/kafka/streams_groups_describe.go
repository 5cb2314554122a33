// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/cli/kafka/java"
	"gregor/internal/client"
	"gregor/internal/client/streamsapp"
)

// printRows prints a table whose columns have at least the given widths. A column with the width 0 is
// not padded.
func (t *streamsGroupsTool) printRows(widths []int, rows [][]any) {
	for _, row := range rows {
		for i, cell := range row {
			if widths[i] > 0 {
				widths[i] = max(widths[i], len([]rune(fmt.Sprint(cell))))
			}
		}
	}
	for _, row := range rows {
		cells := make([]string, len(row))
		for i, cell := range row {
			cells[i] = fmt.Sprintf("%-*v", widths[i], cell)
		}
		t.env.println(strings.Join(cells, " "))
	}
}

// printVerbose is printRows with columns, in descending order, that only --verbose shows.
func (t *streamsGroupsTool) printVerbose(widths []int, rows [][]any, verbose ...int) {
	if !t.verbose.Given {
		for _, column := range verbose {
			widths = slices.Delete(widths, column, column+1)
			for i := range rows {
				rows[i] = slices.Delete(rows[i], column, column+1)
			}
		}
		widths[len(widths)-1] = 0
	}
	t.printRows(widths, rows)
}

func (t *streamsGroupsTool) printList(groups []listedGroup) {
	if !t.state.Given {
		for _, g := range groups {
			t.env.println(g.Group)
		}
		return
	}
	rows := [][]any{{"GROUP", "STATE"}}
	for _, g := range groups {
		rows = append(rows, []any{g.Group, g.GroupState})
	}
	t.printRows([]int{15, 0}, rows)
}

func (t *streamsGroupsTool) describeAll(ctx context.Context, ids []string) (incomplete error) {
	for _, id := range ids {
		g, err := streamsapp.Describe(ctx, t.cl, id, t.topology.Given)
		switch {
		case err != nil:
			err = java.Exception(client.RequestError(err, "describeStreamsGroups"))
		case t.topology.Given && g.TopologyDescription == nil:
			t.problem("No topology description is stored for streams group '" + id + "'.")
			incomplete = &java.Exit{Status: 1}
		case t.topology.Given:
			t.printTopology(g.TopologyDescription)
		case t.state.Given:
			err = t.printGroupState(ctx, g)
		case len(g.Members) == 0:
			t.env.warnf("Streams group '%s' has no active members.", id) // Differs from Kafka, which prints nothing.
		case t.members.Given:
			t.printThreads(g)
		default:
			err = t.printLags(ctx, g)
		}
		if err != nil {
			return err
		}
	}
	return incomplete
}

func (t *streamsGroupsTool) printGroupState(ctx context.Context, g *describedStreams) error {
	c := t.adm.FindGroupCoordinators(ctx, g.Group)[g.Group]
	if c.Err != nil {
		return java.Exception(c.Err)
	}
	if len(g.Members) == 0 {
		t.problem("Streams group '" + g.Group + "' has no active members.")
	}
	t.printVerbose([]int{15, 25, 15, 25, 15, 25, 0}, [][]any{
		{"GROUP", "COORDINATOR (ID)", "ASSIGNOR", "STATE", "GROUP-EPOCH", "TARGET-ASSIGNMENT-EPOCH", "#MEMBERS"},
		{g.Group, fmt.Sprintf("%s:%d (%d)", c.Host, c.Port, c.NodeID), *cmp.Or(g.AssignorName, new("")), g.State, g.Epoch, g.AssignmentEpoch, len(g.Members)},
	}, 5, 4)
	return nil
}

func (t *streamsGroupsTool) printThreads(g *describedStreams) {
	rows := [][]any{{
		"GROUP", "TARGET-ASSIGNMENT-EPOCH", "TOPOLOGY-EPOCH", "MEMBER",
		"MEMBER-PROTOCOL", "MEMBER-EPOCH", "PROCESS", "CLIENT-ID", "ASSIGNMENTS",
	}}
	for _, m := range g.Members {
		protocol, tasks := "streams", streamsTasksText("", &m.Assignment)
		if m.IsClassic {
			protocol = "classic"
		}
		if t.verbose.Given {
			tasks += streamsTasksText("TARGET-", &m.TargetAssignment)
		}
		rows = append(rows, []any{
			g.Group, g.AssignmentEpoch, g.Topology.Epoch, m.MemberID, protocol, m.MemberEpoch, m.ProcessID, m.ClientID, tasks,
		})
	}
	t.printVerbose([]int{15, 25, 14, 15, 15, 15, 15, 15, 0}, rows, 5, 4, 2, 1)
}

func streamsTasksText(prefix string, a *kmsg.StreamsAssignment) string {
	var b strings.Builder
	for i, list := range [][]kmsg.TaskIDs{a.ActiveTasks, a.StandbyTasks, a.WarmupTasks} {
		if len(list) > 0 {
			b.WriteString(prefix + []string{"ACTIVE: ", "STANDBY: ", "WARMUP: "}[i])
		}
		for _, l := range list {
			fmt.Fprintf(&b, "%s:[%s]; ", l.SubtopologyID, java.CommaList(l.Partitions))
		}
	}
	return b.String()
}

// activePartitions are the sources of the group's active tasks.
func activePartitions(g *describedStreams) []client.TopicPartition {
	tasks := map[string][]int32{}
	for _, m := range g.Members {
		for _, l := range m.Assignment.ActiveTasks {
			tasks[l.SubtopologyID] = append(tasks[l.SubtopologyID], l.Partitions...)
		}
	}
	all := groupOffsets{offsets: map[client.TopicPartition]int64{}}
	for _, s := range g.Topology.Subtopologies {
		for _, topic := range append(topicInfoNames(s.RepartitionSourceTopics), s.SourceTopics...) {
			for _, p := range tasks[s.SubtopologyID] {
				all.offsets[client.TopicPartition{Topic: topic, Partition: p}] = 0
			}
		}
	}
	return all.sorted()
}

func (t *streamsGroupsTool) printLags(ctx context.Context, g *describedStreams) error {
	list := activePartitions(g)
	committed, err := t.committed(ctx, g.Group)
	if err != nil {
		return err
	}
	var starts, ends kadm.ListedOffsets
	if len(list) > 0 {
		if starts, err = t.adm.ListStartOffsets(ctx, client.TopicsOf(list)...); err != nil {
			return java.Exception(err)
		}
		if ends, err = t.adm.ListEndOffsets(ctx, client.TopicsOf(list)...); err != nil {
			return java.Exception(err)
		}
		if err := cmp.Or(starts.Error(), ends.Error()); err != nil {
			return java.Exception(err)
		}
	}
	rows := [][]any{{"GROUP", "TOPIC", "PARTITION", "CURRENT-OFFSET", "LEADER-EPOCH", "LOG-END-OFFSET", "OFFSET-LAG"}}
	for _, tp := range list {
		end, exists := ends.Lookup(tp.Topic, tp.Partition)
		if !exists { // another source of the task has more partitions
			continue
		}
		var at, epoch any = noValue, noValue
		from := starts[tp.Topic][tp.Partition].Offset
		if o, ok := committed[tp]; ok {
			at, from = o.At, o.At
			if o.LeaderEpoch >= 0 {
				epoch = o.LeaderEpoch
			}
		}
		rows = append(rows, []any{g.Group, tp.Topic, tp.Partition, at, epoch, end.Offset, end.Offset - from})
	}
	t.printVerbose([]int{15, 15, 10, 15, 15, 15, 15}, rows, 5, 4, 3)
	return nil
}

// printTopology has the format of Topology.describe() in Kafka Streams.
func (t *streamsGroupsTool) printTopology(d *kmsg.StreamsGroupDescribeResponseGroupTopologyDescription) {
	t.env.println("Topologies:")
	for _, s := range d.Subtopologies {
		t.printSubtopology(s.SubtopologyID, s.Nodes...)
	}
	for i, s := range d.GlobalStores {
		t.printSubtopology(fmt.Sprintf("%d for global store (will not generate tasks)", len(d.Subtopologies)+i), s.Source, s.Processor)
	}
	t.env.println("")
}

func (t *streamsGroupsTool) printSubtopology(title string, nodes ...kmsg.TopologyDescriptionNode) {
	const source, processor, sink = 1, 2, 3
	sorted := func(names []string) string { return strings.Join(slices.Sorted(slices.Values(names)), ", ") }
	predecessors := map[string][]string{}
	for _, n := range nodes {
		for _, next := range n.Successors {
			predecessors[next] = append(predecessors[next], n.Name)
		}
	}
	t.env.println("   Sub-topology: " + title)
	for _, n := range nodes {
		to := "\n      --> " + cmp.Or(sorted(n.Successors), "none")
		from := "\n      <-- " + cmp.Or(sorted(predecessors[n.Name]), "none")
		switch n.NodeType {
		case source:
			t.env.printf("    Source: %s (topics: [%s])%s\n", n.Name, sorted(n.SourceTopics), to)
		case processor:
			t.env.printf("    Processor: %s (stores: [%s])%s%s\n", n.Name, sorted(n.Stores), to, from)
		case sink:
			t.env.printf("    Sink: %s (topic: %s)%s\n", n.Name, *cmp.Or(n.SinkTopic, new("null")), from)
		}
	}
	t.env.println("")
}
