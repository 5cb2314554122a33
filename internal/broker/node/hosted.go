// SPDX-License-Identifier: Apache-2.0

package node

import (
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/api"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/replica"
)

// hosted implements api.Partitions and api.Finder with the partitions of this node. image is the
// node's current metadata: it tells whether a partition that is not hosted here exists.
type hosted struct {
	table *replica.Table
	image *atomic.Pointer[meta.Image]
}

var (
	_ api.Partitions = hosted{}
	_ api.Finder     = hosted{}
)

func (h hosted) Get(name []byte, index int32) (api.Partition, error) {
	if p := h.table.Get(name, index); p != nil {
		return p, nil
	}
	return nil, h.absent(h.image.Load().Topic(string(name)), index, kerr.UnknownTopicOrPartition)
}

func (h hosted) GetName(name string, index int32) (api.Partition, error) {
	if p := h.table.Named(name, index); p != nil {
		return p, nil
	}
	return nil, h.absent(h.image.Load().Topic(name), index, kerr.UnknownTopicOrPartition)
}

func (h hosted) GetByID(id [16]byte, index int32) (api.Partition, error) {
	if p := h.table.ByID(id, index); p != nil {
		return p, nil
	}
	return nil, h.absent(h.image.Load().TopicByID(id), index, kerr.UnknownTopicID)
}

// absent returns the error for a partition that is not hosted here. unknown is the one for a topic
// that does not exist.
func (h hosted) absent(t *meta.Topic, index int32, unknown error) error {
	switch {
	case t == nil:
		return unknown
	case t.Partition(index) == nil:
		return kerr.UnknownTopicOrPartition
	}
	return kerr.NotLeaderForPartition
}

// Find implements api.Finder.
func (h hosted) Find(topic string, index int32) (*replica.Partition, error) {
	if p := h.table.Named(topic, index); p != nil {
		return p, nil
	}
	return nil, h.absent(h.image.Load().Topic(topic), index, kerr.UnknownTopicOrPartition)
}

func (h hosted) TopicName(id [16]byte) string {
	if t := h.image.Load().TopicByID(id); t != nil {
		return t.Name
	}
	return ""
}

func (h hosted) Leader(topic string, index int32, listener string) api.Leader {
	img := h.image.Load()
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
