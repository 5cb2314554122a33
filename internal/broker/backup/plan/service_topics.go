// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"gregor/internal/broker/meta"
	"gregor/internal/config/servicetopic"
)

// RoleOf returns the role with which a point stores a topic of img.
func RoleOf(topic string, img *meta.Image, services servicetopic.List) Role {
	switch kind := services.Kind(topic, func(name string) bool { return img.Topic(name) != nil }); {
	case kind == servicetopic.Schemas:
		return Schemas
	case kind.HasSourceOffsets():
		return Connect
	}
	return Ordinary
}

// connectorTopics returns a test for the topics of a point from which workers would start connectors. The stored role
// is not enough, because a point may have the topics of Java workers as ordinary ones.
func connectorTopics(p *Point, services servicetopic.List) func(*Topic) bool {
	names := map[string]bool{}
	for _, t := range p.Topics {
		names[t.Name] = true
	}
	for _, name := range p.Excluded {
		names[name] = true
	}

	return func(t *Topic) bool {
		kind := services.Kind(t.Name, func(name string) bool { return names[name] })
		return kind == servicetopic.Workers || (t.Role == Connect && kind != servicetopic.Positions)
	}
}
