// SPDX-License-Identifier: Apache-2.0

package console

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client/streamsapp"
	"gregor/internal/diagnose"
	"gregor/internal/service/console/source"
	"gregor/internal/service/console/view"
)

func init() {
	knownSettings = append(knownSettings, "streams.networks", "streams.tls")
	areas = append(areas, area{name: "applications", causes: applicationCauses, counts: countApplications, routes: func() []route {
		return []route{
			list("applications", "Describe on each group", listApplications),
			read("application", "Describe on the group and its topics", readApplication).every(servicePeriod),
			read("application/figures", "Describe on the group and its topics", readApplicationFigures).every(servicePeriod),
			read("application/query", "Describe on the group, Read on the store's changelog", queryStore),
			change("application/reset", "Read and Delete on the group, Read on its input, Delete on its internal topics", resetApplication),
		}
	}})
}

const streamsGroup = "streams"

// applicationRow is a Kafka Streams application.
type applicationRow struct {
	groupRow
	StateSize int64
}

// internalTopics returns the changelog and repartition topics by the longest group id that they are named after.
func internalTopics(s *source.Snapshot, v diagnose.Visible) map[string][]*source.Topic {
	owned := map[string][]*source.Topic{}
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

func listApplications(c *call, _ none) (rows []applicationRow, err error) {
	s, err := c.snapshot()
	if err != nil {
		return nil, err
	}
	v := c.visible()
	owned := internalTopics(s, v)
	for _, g := range s.Groups {
		if isApplication := g.Type == streamsGroup || g.Type == "classic" && len(owned[g.ID]) > 0; !isApplication || !v.Group(g.ID) {
			continue
		}
		row := applicationRow{groupRow: groupRowOf(g, s.At, v.Topic)}
		for _, t := range owned[g.ID] {
			if isChangelog(t.Name) {
				row.StateSize += max(t.Size, 0)
			}
		}
		rows = append(rows, row)
	}
	return rows, nil
}

func countApplications(c *call) map[string]int {
	rows, _ := listApplications(c, none{}) // the screen reports errors
	return map[string]int{"streams": len(rows)}
}

type applicationDetail struct {
	Summary       groupRow
	Inferred      bool // the broker has no topology
	Subtopologies []subtopology
	Tasks         []applicationTask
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

func stepsOf(d *kmsg.StreamsGroupDescribeResponseGroupTopologyDescription, id string, v diagnose.Visible) (steps []applicationStep) {
	if d == nil {
		return nil
	}
	kinds := map[int]string{1: "source", 2: "processor", 3: "sink"}
	for _, s := range d.Subtopologies {
		if s.SubtopologyID != id {
			continue
		}
		for _, n := range s.Nodes {
			topics := slices.Clone(n.SourceTopics)
			if n.SinkTopic != nil {
				topics = append(topics, *n.SinkTopic)
			}
			topics = slices.DeleteFunc(topics, func(t string) bool { return !v.Topic(t) })
			steps = append(steps, applicationStep{n.Name, kinds[int(n.NodeType)], topics, n.Stores, n.Successors})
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

func readApplication(c *call, in groupName) (d applicationDetail, err error) {
	g, err := c.group(in.Group)
	if err != nil {
		return d, err
	}
	s, v := c.seen, c.visible()
	d.Summary = groupRowOf(g, s.At, v.Topic)
	var topology []kmsg.StreamsGroupDescribeResponseGroupTopologySubtopology
	var description *kmsg.StreamsGroupDescribeResponseGroupTopologyDescription
	if g.Type == streamsGroup {
		described, err := streamsapp.Describe(c.ctx, c.client(), g.ID, true)
		if err != nil {
			return d, err
		}
		topology, description, d.Tasks = described.Topology.Subtopologies, described.TopologyDescription, applicationTasks(described.Members)
	}
	d.Inferred = len(topology) == 0
	if d.Inferred {
		topology = append(topology, inferSubtopology(g, internalTopics(s, v)[g.ID]))
	}
	topics := func(names []string, infos ...kmsg.TopicInfo) (all []applicationTopic) {
		for _, t := range infos {
			names = append(names, t.Topic)
		}
		for _, name := range names {
			if v.Topic(name) {
				all = append(all, applicationTopicOf(s, g, name))
			}
		}
		return all
	}
	for _, t := range topology {
		d.Subtopologies = append(d.Subtopologies, subtopology{t.SubtopologyID,
			topics(t.SourceTopics), topics(nil, t.RepartitionSourceTopics...), topics(nil, t.StateChangelogTopics...), topics(t.RepartitionSinkTopics),
			stepsOf(description, t.SubtopologyID, v)})
	}
	return d, nil
}

func inferSubtopology(g *source.Group, internal []*source.Topic) (s kmsg.StreamsGroupDescribeResponseGroupTopologySubtopology) {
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

func applicationTopicOf(s *source.Snapshot, g *source.Group, name string) applicationTopic {
	row := applicationTopic{Name: name, Missing: true, Lag: source.Unknown}
	if t := s.Topic(name); t != nil {
		row.Missing, row.Size, row.Written = false, t.Size, t.Written
	}
	if i := slices.IndexFunc(g.Topics, func(t source.TopicLag) bool { return t.Topic == name }); i >= 0 {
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

func applicationTasks(members []kmsg.StreamsGroupDescribeResponseGroupMember) (tasks []applicationTask) {
	for _, m := range members {
		offsets, ends := taskOffsets(m.TaskOffsets), taskOffsets(m.TaskEndOffsets)
		add := func(role string, assigned []kmsg.TaskIDs) {
			for _, ids := range assigned {
				for _, p := range ids.Partitions {
					t := applicationTask{taskName(ids.SubtopologyID, p), role, m.ClientID, strings.TrimPrefix(m.ClientHost, "/"), source.Unknown, source.Unknown}
					if at, ok := offsets[t.Name]; ok && ends[t.Name] > 0 {
						t.Behind, t.Restored = view.Int64(max(ends[t.Name]-at, 0)), min(float64(at)/float64(ends[t.Name]), 1)
					}
					tasks = append(tasks, t)
				}
			}
		}
		add("active", m.Assignment.ActiveTasks)
		add("standby", m.Assignment.StandbyTasks)
		add("warm-up", m.Assignment.WarmupTasks)
	}
	return tasks
}

// applicationCauses finds applications that restore state. Each costs a request, so only some of those that
// are behind are asked.
func applicationCauses(c *call) []diagnose.Cause {
	const maxAsked = 10
	s, err := c.snapshot()
	if err != nil {
		return nil
	}
	var behind []*source.Group
	v := c.visible()
	for _, g := range s.Groups {
		if g.Type == streamsGroup && g.Members > 0 && v.Group(g.ID) && groupRowOf(g, s.At, v.Topic).behind {
			behind = append(behind, g)
		}
	}
	f := &diagnose.Facts{}
	for _, g := range behind[:min(len(behind), maxAsked)] {
		d, _ := readApplication(c, groupName{g.ID}) // the screen reports errors
		a := diagnose.Application{ID: g.ID}
		for _, t := range d.Tasks {
			a.Tasks = append(a.Tasks, diagnose.ApplicationTask{Active: t.Role == "active", Behind: int64(t.Behind)})
		}
		f.Applications = append(f.Applications, a)
	}
	return diagnose.Causes(f, s.At)
}
