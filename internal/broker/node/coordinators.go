// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"time"

	"gregor/internal/broker/api"
	"gregor/internal/broker/controllerapi"
	"gregor/internal/broker/coord"
	"gregor/internal/broker/coord/group"
	"gregor/internal/broker/coord/group/consumer"
	"gregor/internal/broker/coord/group/sharegroup"
	"gregor/internal/broker/coord/indoubt"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/node/coordinators"
	"gregor/internal/broker/node/metrics"
	"gregor/internal/config"
	"gregor/internal/protocol/internaltopic"
)

// startCoordinators connects the coordinators' runtimes, which must exist, with the leadership
// of their partitions.
func (n *Node) startCoordinators() {
	n.startShareCoordination()
	inDoubt := indoubt.New(indoubt.Config{
		Txns: n.txns, Groups: n.groups, Image: n.Image, Leader: n.leaderOf, Peers: n.peers, SendMarkers: n.sendMarkers,
		PartitionsReadTag: api.TagPartitionsRead, Logger: n.logs.Logger(logCoord),
	})
	n.coordinators = coordinators.New(coordinators.Config{
		NodeID: n.live.Broker().NodeID, Image: n.Image, Log: n.coordinatorLog, InService: n.inService,
		Background: func(f func(context.Context)) { n.topics.background(f) }, Logger: n.logs.Logger(logCoord),
	},
		coordinators.Kind{Topic: config.OffsetsTopic, Runtime: n.groups, Restore: inDoubt.Offsets},
		coordinators.Kind{Topic: config.TxnTopic, Runtime: n.txns, Restore: inDoubt.Transactions, Forget: n.markers.Forget},
		coordinators.Kind{Topic: internaltopic.ShareState, Runtime: n.shareShards},
	)
	n.registry.MustRegister(metrics.NewCoordinators(n.coordinatorTroubles))
}

// consumerGroups returns the settings of consumer groups. Their intervals may change at run time.
func (n *Node) consumerGroups() consumer.Config {
	b := n.live.Broker()
	return consumer.Config{
		MaxSize: b.Consumer.MaxSize, MaxClassicSize: b.Groups.MaxSize, Assignors: b.Consumer.Assignors, PatternRefresh: b.Consumer.PatternRefresh,
		Upgrade: b.Consumer.Upgrade, Downgrade: b.Consumer.Downgrade,
		Intervals: func(img *meta.Image, group string) consumer.Intervals {
			own, c := img.Settings(meta.GroupResource, group).Map(), &n.live.Broker().Consumer
			return consumer.Intervals{Session: c.Session.Of(own), Heartbeat: c.Heartbeat.Of(own), Assignment: c.Assignment.Of(own)}
		},
	}
}

// groupEffect implements coord.Config.Effect for groups.
func (n *Node) groupEffect(partition, _ int32, e coord.Effect) {
	switch e := e.(type) {
	case *consumer.ResolvePatterns:
		n.resolvePatterns(partition, e)
	case *sharegroup.StateChange:
		n.changeShareState(e)
	}
}

// resolvePatterns matches the patterns away from the loop of the group's partition, because there may
// be very many topics.
func (n *Node) resolvePatterns(partition int32, p *consumer.ResolvePatterns) {
	n.topics.background(func(ctx context.Context) {
		found := p.Resolve()
		// After an error the group asks again.
		_, err := n.groups.Write(ctx, partition, func(s *group.Shard, now time.Time, _ coord.Ticket) coord.Result {
			return s.PatternsResolved(now, p.Group, found)
		})
		if err != nil && ctx.Err() == nil {
			n.logs.Logger(logCoord).Debug("the topics of a subscription could not be stored", "group", p.Group, "error", err)
		}
	})
}

// coordinatorLog implements coordinators.Config.Log.
func (n *Node) coordinatorLog(topic *meta.Topic, partition, epoch int32) coord.Log {
	p := n.table.ByID(topic.ID, partition)
	if p == nil {
		return nil
	}
	return coordLog{p: p, epoch: epoch, guarded: n.verifies}
}

// verifies is transaction.partition.verification.enable.
func (n *Node) verifies() bool { return n.live.Broker().Txn.VerifyPartitions }

// inService tells whether this broker cannot have been fenced yet, according to its heartbeats.
func (n *Node) inService() bool {
	q := n.live.Broker().Quorum
	terms := controllerapi.LeaseTimes{Session: q.BrokerSession, Election: electionTick(q) * electionTicks}
	return n.controllerClient.InService(terms, n.controller.Active())
}

// coordinatorTroubles lists the coordinators here that cannot load their logs, or only parts of
// them.
func (n *Node) coordinatorTroubles() []metrics.Coordinator {
	var out []metrics.Coordinator
	for topic, t := range n.coordinators.Troubles {
		out = append(out, metrics.Coordinator{Topic: topic, Partition: t.Partition, Lost: t.Losses, Failing: t.Failing != nil})
	}
	return out
}
