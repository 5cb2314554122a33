// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"

	"gregor/internal/broker/api"
	"gregor/internal/broker/coord"
	"gregor/internal/broker/coord/group"
	"gregor/internal/broker/link"
	"gregor/internal/broker/link/plan"
	"gregor/internal/config"
	"gregor/internal/config/servicetopic"
	"gregor/internal/diagnose/linkstatus"
	"gregor/internal/protocol/extension"
	"gregor/internal/protocol/wire"
	"gregor/internal/protocol/wire/peer"
)

// startLinks starts the links and the ending of imports. It needs the partitions, the coordinators' handlers and the
// controller's client.
func (n *Node) startLinks() {
	// A status may wait for other brokers, so it shares no connection with markers.
	pool := n.connector.NewPool()
	n.replicas.linkPeers = pool
	n.replicas.links.Start(link.Config{
		NodeID: n.live.Broker().NodeID, Image: n.Image, Settings: func() config.Link { return n.live.Broker().Link },
		Services: servicetopic.Of(n.live.Broker(), n.cfg.Settings.Audit().Topic), Table: n.replicas.table, Controller: n.control.client,
		Coordinators: copiedGroups{n.coordination}, Open: n.services.LinkSources(), Now: n.cfg.Now, Log: n.logs.Logger(logReplica),
		TopicDefault: func(key string) (string, bool) { return n.live.Broker().TopicDefault(key) },
		Ask: func(ctx context.Context, broker int32, request []byte) ([]byte, error) {
			a, err := pool.To(broker).Do(ctx, peer.Request{Key: extension.KeyLinkPeer, Flexible: true, Body: request})
			if err != nil {
				return nil, err
			}
			return a.Body, nil
		},
	})
}

func (h *replicaHost) stopLinks() {
	h.links.Close()
	if h.linkPeers != nil {
		h.linkPeers.Close()
	}
}

// linkRoutes serve the link.Service of other brokers.
func (h *replicaHost) linkRoutes() []api.Route {
	serve := func(ctx context.Context, _ *api.Call, body []byte) (wire.Reply, wire.Pending) {
		answer, err := h.links.ServePeer(ctx, body)
		if err != nil {
			return wire.Reply{None: true, Close: true, Why: err.Error()}, nil
		}
		return wire.Reply{Body: answer, Flexible: true}, nil
	}
	return []api.Route{api.Private(extension.KeyLinkPeer, serve)}
}

// linkHealth implements report.Config.Links.
func (h *replicaHost) linkHealth() (all []linkstatus.Health) {
	for _, l := range h.links.Statuses() {
		all = append(all, l.Health())
	}
	return all
}

// copiedGroups implements link.Coordinators.
type copiedGroups struct{ *coordination }

func (c copiedGroups) Find(id string) (int32, bool) {
	partitions := c.topics.InternalPartitions(config.OffsetsTopic)
	if partitions == 0 {
		c.topics.CreateInternal(config.OffsetsTopic)
		return -1, false
	}
	return c.topics.Leads(config.OffsetsTopic, coord.PartitionFor(id, partitions))
}

func (c copiedGroups) Apply(ctx context.Context, g *plan.GroupCopy, replaceBefore int64) plan.Outcome {
	offsets := make([]group.CopiedOffset, len(g.Offsets))
	for i, o := range g.Offsets {
		offsets[i] = group.CopiedOffset(o)
	}
	var stored bool
	var err error
	if g.Share {
		stored, err = c.shareGroupAPI.CommitCopies(ctx, g.ID, offsets)
	} else {
		stored, err = c.groupAPI.CommitCopies(ctx, g.ID, offsets, replaceBefore)
	}
	if err != nil {
		return plan.Outcome{Err: err.Error()}
	}
	return plan.Outcome{InUse: !stored}
}
