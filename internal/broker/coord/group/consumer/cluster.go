// SPDX-License-Identifier: Apache-2.0

package consumer

import (
	"gregor/internal/broker/coord/group/assign"
	"gregor/internal/broker/meta"
)

// Cluster is the cluster's metadata, which all groups of a shard share.
type Cluster struct {
	Image *meta.Image
	// NewTopics is the version of the last image with new topics.
	NewTopics int64

	topics  map[string]knownTopic // for assignors
	brokers *meta.Image           // whose racks topics contains
}

type knownTopic struct {
	*meta.Topic
	view assign.Topic
}

// view returns those of the topics that exist, for assignors and the metadata hash.
func (c *Cluster) view(names []string) assign.TopicView {
	if c.topics == nil || !c.Image.SameBrokers(c.brokers) {
		c.topics, c.brokers = map[string]knownTopic{}, c.Image
	}
	view := make(assign.TopicView, 0, len(names))
	for _, name := range names {
		t := c.Image.Topic(name)
		if t == nil {
			delete(c.topics, name)
			continue
		}
		known := c.topics[name]
		if known.Topic != t {
			known = knownTopic{t, assign.Topic{ID: t.ID, Name: name, Partitions: int32(t.Len()), Racks: c.racks(t)}}
			c.topics[name] = known
		}
		view = append(view, known.view)
	}
	return view
}

// racks returns the racks of each partition's replicas; nil: no broker has one.
func (c *Cluster) racks(t *meta.Topic) [][]string {
	var all [][]string
	for i, p := range t.Partitions() {
		for _, r := range p.Replicas {
			if b := c.Image.Broker(r); b != nil && b.Rack != "" {
				if all == nil {
					all = make([][]string, t.Len())
				}
				all[i] = append(all[i], b.Rack)
			}
		}
	}
	return all
}
