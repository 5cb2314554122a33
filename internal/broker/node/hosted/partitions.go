// SPDX-License-Identifier: Apache-2.0

// Package hosted adapts the replicas of this node to the interfaces of requests and coordinators.
package hosted

import (
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/api"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/replica"
)

// Partitions implements api.Partitions and api.Finder with the partitions of this node. Image is the
// node's current metadata: it tells whether a partition that is not hosted here exists.
type Partitions struct {
	Table *replica.Table
	Image *atomic.Pointer[meta.Image]
	// Outdated tells whether a partition has not applied its role in Image, and must serve nobody; nil: never.
	Outdated func(*replica.Partition) bool
}

var (
	_ api.Partitions = Partitions{}
	_ api.Finder     = Partitions{}
)

func (h Partitions) serves(p *replica.Partition) bool {
	return p != nil && !p.Unavailable() && (h.Outdated == nil || !h.Outdated(p))
}

// Get implements api.Partitions.
func (h Partitions) Get(name []byte, index int32) (api.Partition, error) {
	if p := h.Table.Get(name, index); h.serves(p) {
		return p, nil
	}
	return nil, h.Absent(h.Image.Load().Topic(string(name)), index, kerr.UnknownTopicOrPartition)
}

// GetName implements api.Partitions.
func (h Partitions) GetName(name string, index int32) (api.Partition, error) {
	if p := h.Table.Named(name, index); h.serves(p) {
		return p, nil
	}
	return nil, h.Absent(h.Image.Load().Topic(name), index, kerr.UnknownTopicOrPartition)
}

// GetByID implements api.Partitions.
func (h Partitions) GetByID(id [16]byte, index int32) (api.Partition, error) {
	if p := h.Table.ByID(id, index); h.serves(p) {
		return p, nil
	}
	return nil, h.Absent(h.Image.Load().TopicByID(id), index, kerr.UnknownTopicID)
}

// Absent returns the error for a partition that is not hosted here. unknown is the one for a topic
// that does not exist.
func (h Partitions) Absent(t *meta.Topic, index int32, unknown error) error {
	switch {
	case t == nil:
		return unknown
	case t.Partition(index) == nil:
		return kerr.UnknownTopicOrPartition
	}
	return kerr.NotLeaderForPartition
}

// Find implements api.Finder.
func (h Partitions) Find(topic string, index int32) (*replica.Partition, error) {
	if p := h.Table.Named(topic, index); h.serves(p) {
		return p, nil
	}
	return nil, h.Absent(h.Image.Load().Topic(topic), index, kerr.UnknownTopicOrPartition)
}

// TopicName implements api.Partitions.
func (h Partitions) TopicName(id [16]byte) string {
	if t := h.Image.Load().TopicByID(id); t != nil {
		return t.Name
	}
	return ""
}

// Leader implements api.Partitions.
func (h Partitions) Leader(topic string, index int32, listener string) api.Leader {
	img := h.Image.Load()
	p := img.Partition(topic, index)
	if p == nil {
		return api.Leader{Node: -1, Epoch: -1}
	}
	l := api.Leader{Node: p.Leader, Epoch: p.LeaderEpoch}
	if b := img.Broker(p.Leader); b != nil {
		if e, ok := b.Endpoint(listener); ok {
			l.Host, l.Port = e.Host, int32(e.Port)
		}
		if b.Rack != "" {
			l.Rack = &b.Rack
		}
	}
	return l
}
