// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/coord/share"
	"gregor/internal/broker/finished"
	"gregor/internal/broker/node/metrics"
	"gregor/internal/protocol/wire/peer"
)

// makeFinished makes the service for retention that waits for groups. It follows makeBackups, and precedes the first image.
func (n *Node) makeFinished() {
	co := n.coordination
	co.finishedPeers = n.connector.NewPool()
	co.finished = finished.New(finished.Config{
		Interval: n.live.Broker().Log.RetentionCheck, Table: n.replicas.table, Image: n.Image, Ask: co.askForPositions,
		CatchUp: tierController{n.control}.CatchUp, BeginDeletion: co.backups.BeginDeletion,
		Now: n.cfg.Now, Clock: n.clock, Log: n.logs.Limited(logStorage),
	})
	limit := func() int { return n.live.Broker().MetricPartitionLimit }
	n.replicas.registry.MustRegister(metrics.NewUnfinished(co.finished.Unfinished, limit))
}

// askForPositions implements finished.Config.Ask. A single node may have no listener at which it can log in to itself.
func (co *coordination) askForPositions(ctx context.Context, broker int32, req kmsg.Request) (kmsg.Response, error) {
	if broker != co.live.Broker().NodeID {
		return peer.Ask[kmsg.Response](ctx, co.finishedPeers.To(broker), req)
	}
	if fetch, ok := req.(*kmsg.OffsetFetchRequest); ok {
		return co.groupAPI.FetchForBroker(ctx, fetch)
	}
	return share.Serve(req, func(ops []share.Op) []share.Outcome { return co.shareState.Here(ctx, ops) }), nil
}
