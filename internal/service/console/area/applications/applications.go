// SPDX-License-Identifier: Apache-2.0

// Package applications shows Kafka Streams applications with their topology and tasks, queries their stores,
// and resets them.
package applications

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client/admin"
	"gregor/internal/client/observe"
	"gregor/internal/client/streamsapp"
	"gregor/internal/diagnose"
	"gregor/internal/service/console/area/groups"
	"gregor/internal/service/console/route"
	"gregor/internal/service/console/view"
)

// Area returns the routes of applications.
func Area(d Dialing) route.Area {
	const reading = "Describe on the group and its topics"
	return route.Area{
		Name: "applications",
		Routes: []route.Route{
			route.List("applications", "Describe on each group", listApplications),
			route.Read("application", reading, readApplication).Every(route.ServicePeriod),
			route.Read("application/figures", reading, d.readFigures).Every(route.ServicePeriod),
			route.Read("application/query", "Describe on the group, Read on the store's changelog", d.queryStore),
			route.Change("application/reset", "Read and Delete on the group, Read on its input, Delete on its internal topics", resetApplication),
		},
		Counts: countApplications,
		Causes: applicationCauses,
	}
}

// These are parts of the response to StreamsGroupDescribe.
type (
	describedSubtopology = kmsg.StreamsGroupDescribeResponseGroupTopologySubtopology
	describedSteps       = kmsg.StreamsGroupDescribeResponseGroupTopologyDescription
	describedMember      = kmsg.StreamsGroupDescribeResponseGroupMember
)

// applicationRow is a Kafka Streams application.
type applicationRow struct {
	groups.GroupRow
	StateSize int64
}

// internalTopics returns the changelog and repartition topics by the longest group id that they are named after.
func internalTopics(s *observe.Snapshot, v diagnose.Visible) map[string][]*observe.Topic {
	owned := map[string][]*observe.Topic{}
	for _, t := range s.Topics {
		if !streamsapp.HasInternalSuffix(t.Name) || !v.Topic(t.Name) {
			continue
		}
		for end := strings.LastIndexByte(t.Name, '-'); end > 0; end = strings.LastIndexByte(t.Name[:end], '-') {
			if id := t.Name[:end]; s.Group(id) != nil {
				owned[id] = append(owned[id], t)
				break
			}
		}
	}
	return owned
}

func isChangelog(topic string) bool { return strings.HasSuffix(topic, "-changelog") }

func listApplications(c *route.Call, _ route.None) (rows []applicationRow, err error) {
	s, err := c.Snapshot()
	if err != nil {
		return nil, err
	}
	v := c.Visible()
	owned := internalTopics(s, v)
	for _, g := range s.Groups {
		isApplication := g.Type == admin.StreamsGroup || (g.Type == admin.ClassicGroup && len(owned[g.ID]) > 0)
		if !isApplication || !v.Group(g.ID) {
			continue
		}
		row := applicationRow{GroupRow: groups.RowOf(g, s.At, v.Topic)}
		for _, t := range owned[g.ID] {
			if isChangelog(t.Name) {
				row.StateSize += max(t.Size, 0)
			}
		}
		rows = append(rows, row)
	}
	return rows, nil
}

func countApplications(c *route.Call) map[string]int {
	rows, _ := listApplications(c, route.None{}) // The screen of applications reports errors.
	return map[string]int{"streams": len(rows)}
}

type applicationDetail struct {
	Summary       groups.GroupRow
	Inferred      bool // the broker has no topology
	Subtopologies []subtopology
	Tasks         []applicationTask
	Progress      applicationProgress
}

type subtopology struct {
	ID                                   string
	Inputs, Repartitioned, Stores, Sinks []applicationTopic
	Steps                                []applicationStep // if the application has described them (KIP-1331)
}

// applicationStep is a source, a processor or a sink.
type applicationStep struct {
	Name                       string
	Kind                       string
	Topics, Stores, Successors []string
}

func stepsOf(d *describedSteps, id string, v diagnose.Visible) (steps []applicationStep) {
	if d == nil {
		return nil
	}
	kinds := map[int]string{1: "source", 2: "processor", 3: "sink"}
	for _, s := range d.Subtopologies {
		if s.SubtopologyID != id {
			continue
		}
		for _, n := range s.Nodes {
			names := slices.Clone(n.SourceTopics)
			if n.SinkTopic != nil {
				names = append(names, *n.SinkTopic)
			}
			names = slices.DeleteFunc(names, func(t string) bool { return !v.Topic(t) })
			steps = append(steps, applicationStep{
				Name: n.Name, Kind: kinds[int(n.NodeType)], Topics: names, Stores: n.Stores, Successors: n.Successors,
			})
		}
	}
	return steps
}

type applicationTopic struct {
	Name    string
	Missing bool
	Lag     view.Int64
	Size    int64
	Written float64
}

type applicationTask struct {
	Name, Role, Client, Host string
	Behind                   view.Int64 // records of its changelogs
	Restored                 float64    // from 0 to 1
}

func readApplication(c *route.Call, in groups.GroupName) (applicationDetail, error) {
	d, err := describeApplication(c, in)
	if err == nil {
		d.Progress = readProgress(c, in.Group)
	}
	return d, err
}

func describeApplication(c *route.Call, in groups.GroupName) (d applicationDetail, err error) {
	s, g, err := c.Group(in.Group)
	if err != nil {
		return d, err
	}
	v := c.Visible()
	d.Summary = groups.RowOf(g, s.At, v.Topic)
	var topology []describedSubtopology
	var steps *describedSteps
	if g.Type == admin.StreamsGroup {
		described, err := streamsapp.Describe(c.Ctx, c.Client(), g.ID, true)
		if err != nil {
			return d, err
		}
		topology = described.Topology.Subtopologies
		steps = described.TopologyDescription
		d.Tasks = applicationTasks(described.Members)
	}
	d.Inferred = len(topology) == 0
	if d.Inferred {
		topology = append(topology, inferSubtopology(g, internalTopics(s, v)[g.ID]))
	}
	rowsOf := func(names []string) (rows []applicationTopic) {
		for _, name := range names {
			if v.Topic(name) {
				rows = append(rows, applicationTopicOf(s, g, name))
			}
		}
		return rows
	}
	for _, t := range topology {
		d.Subtopologies = append(d.Subtopologies, subtopology{
			ID:            t.SubtopologyID,
			Inputs:        rowsOf(t.SourceTopics),
			Repartitioned: rowsOf(namesOf(t.RepartitionSourceTopics)),
			Stores:        rowsOf(namesOf(t.StateChangelogTopics)),
			Sinks:         rowsOf(t.RepartitionSinkTopics),
			Steps:         stepsOf(steps, t.SubtopologyID, v),
		})
	}
	return d, nil
}

func namesOf(infos []kmsg.TopicInfo) (names []string) {
	for _, t := range infos {
		names = append(names, t.Topic)
	}
	return names
}

func inferSubtopology(g *observe.Group, internal []*observe.Topic) (s describedSubtopology) {
	for _, t := range g.Topics {
		s.SourceTopics = append(s.SourceTopics, t.Topic)
	}
	for _, t := range internal {
		if isChangelog(t.Name) {
			s.StateChangelogTopics = append(s.StateChangelogTopics, kmsg.TopicInfo{Topic: t.Name})
		}
	}
	return s
}

func applicationTopicOf(s *observe.Snapshot, g *observe.Group, name string) applicationTopic {
	row := applicationTopic{Name: name, Missing: true, Lag: observe.Unknown}
	if t := s.Topic(name); t != nil {
		row.Missing, row.Size, row.Written = false, t.Size, t.Written
	}
	if i := slices.IndexFunc(g.Topics, func(t observe.TopicLag) bool { return t.Topic == name }); i >= 0 {
		row.Lag = view.Int64(g.Topics[i].Lag)
	}
	return row
}

func taskName(subtopology string, partition int32) string {
	return fmt.Sprintf("%s_%d", subtopology, partition)
}

// taskOffsets leaves out the values that stand for "unknown" and "up to date".
func taskOffsets(reported []kmsg.TaskOffset) map[string]int64 {
	offsets := map[string]int64{}
	for _, o := range reported {
		if o.Offset >= 0 && o.Offset < math.MaxInt64 {
			offsets[taskName(o.SubtopologyID, o.Partition)] = o.Offset
		}
	}
	return offsets
}

func applicationTasks(members []describedMember) (tasks []applicationTask) {
	for _, m := range members {
		tasks = append(tasks, tasksOf(m, "active", m.Assignment.ActiveTasks)...)
		tasks = append(tasks, tasksOf(m, "standby", m.Assignment.StandbyTasks)...)
		tasks = append(tasks, tasksOf(m, "warm-up", m.Assignment.WarmupTasks)...)
	}
	return tasks
}

func tasksOf(m describedMember, role string, assigned []kmsg.TaskIDs) (tasks []applicationTask) {
	offsets, ends := taskOffsets(m.TaskOffsets), taskOffsets(m.TaskEndOffsets)
	for _, ids := range assigned {
		for _, p := range ids.Partitions {
			t := applicationTask{
				Name: taskName(ids.SubtopologyID, p), Role: role, Client: m.ClientID, Host: strings.TrimPrefix(m.ClientHost, "/"),
				Behind: observe.Unknown, Restored: observe.Unknown,
			}
			end := ends[t.Name]
			if at, ok := offsets[t.Name]; ok && end > 0 {
				t.Behind = view.Int64(max(end-at, 0))
				t.Restored = min(float64(at)/float64(end), 1)
			}
			tasks = append(tasks, t)
		}
	}
	return tasks
}

// applicationCauses finds applications that restore state. Each costs a request, so only some of those that
// are behind are asked.
func applicationCauses(c *route.Call) []diagnose.Cause {
	const maxAsked = 10
	s, err := c.Snapshot()
	if err != nil {
		return nil
	}
	var behind []*observe.Group
	v := c.Visible()
	for _, g := range s.Groups {
		if g.Type == admin.StreamsGroup && g.Members > 0 && v.Group(g.ID) && groups.RowOf(g, s.At, v.Topic).Behind {
			behind = append(behind, g)
		}
	}
	f := &diagnose.Facts{}
	for _, g := range behind[:min(len(behind), maxAsked)] {
		d, _ := describeApplication(c, groups.GroupName{Group: g.ID}) // The screen of applications reports errors.
		a := diagnose.Application{ID: g.ID}
		for _, t := range d.Tasks {
			a.Tasks = append(a.Tasks, diagnose.ApplicationTask{Active: t.Role == "active", Behind: int64(t.Behind)})
		}
		f.Applications = append(f.Applications, a)
	}
	return diagnose.Causes(f, s.At)
}
