// SPDX-License-Identifier: Apache-2.0

package member

import (
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/streams/internal/plan"
)

// The node types of KIP-1331.
const sourceNode, processorNode, sinkNode = 1, 2, 3

// Description returns the operators of a plan, which the coordinator shows to tools (KIP-1331).
func Description(p *plan.Plan) (d kmsg.TopologyDescription) {
	for _, sub := range p.Subtopologies {
		s := kmsg.TopologyDescriptionSubtopology{SubtopologyID: strconv.Itoa(sub.ID)}
		for _, n := range sub.Nodes {
			s.Nodes = append(s.Nodes, describeNode(sub, n))
		}
		d.Subtopologies = append(d.Subtopologies, s)
	}
	for _, g := range p.Globals {
		d.GlobalStores = append(d.GlobalStores, kmsg.TopologyDescriptionGlobalStore{
			Source: kmsg.TopologyDescriptionNode{
				Name: g.Name + "-source", NodeType: sourceNode, SourceTopics: []string{g.Changelog}, Successors: []string{g.Name},
			},
			Processor: kmsg.TopologyDescriptionNode{Name: g.Name, NodeType: processorNode, Stores: []string{g.Name}},
		})
	}
	return d
}

func describeNode(sub *plan.Subtopology, n *plan.Node) kmsg.TopologyDescriptionNode {
	d := kmsg.TopologyDescriptionNode{Name: n.Name, NodeType: sinkNode, Successors: sub.Successors(n)}
	switch {
	case n.Source != nil:
		d.NodeType, d.SourceTopics = sourceNode, []string{n.Source.Name}
	case n.Sink == nil:
		d.NodeType = processorNode
		d.Stores = n.StoreNames()
	case n.Sink.Name != "":
		d.SinkTopic = &n.Sink.Name
	}
	return d
}
