// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"sync/atomic"

	"gregor/internal/broker/api"
	"gregor/internal/broker/api/groups"
	"gregor/internal/broker/backup"
	"gregor/internal/broker/coord"
	"gregor/internal/broker/coord/group"
	"gregor/internal/broker/coord/indoubt"
	"gregor/internal/broker/coord/markers"
	"gregor/internal/broker/coord/share"
	"gregor/internal/broker/coord/share/persister"
	"gregor/internal/broker/coord/txn"
	"gregor/internal/broker/finished"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/node/coordinators"
	"gregor/internal/broker/node/hosted"
	"gregor/internal/broker/node/metrics"
	"gregor/internal/broker/node/peers"
	"gregor/internal/broker/node/topics"
	"gregor/internal/broker/replica"
	"gregor/internal/config"
	"gregor/internal/protocol/internaltopic"
	"gregor/internal/protocol/wire/peer"
)

// coordination has the coordinators of groups, transactions and share state on this node.
//
// The start calls start before the first image is published, startCreator once a controller can be asked, and
// then makes the routes. apply is called with one image at a time.
type coordination struct {
	env
	connector *peers.Connector
	// inService tells whether this broker cannot have been fenced yet.
	inService func() bool
	table     *replica.Table
	// served is the image by which clients find coordinators; see servedImage.
	served *atomic.Pointer[meta.Image]

	// coordinators start and stop the shards of all three kinds with the leadership of their partitions.
	coordinators *coordinators.Set
	topics       *topics.Creator
	pool         *peer.Pool // to other brokers

	groups   *coord.Runtime[*group.Shard]
	groupAPI *groups.Groups

	txns     *coord.Runtime[*txn.Shard]
	txnLoads metrics.Loads
	// markers sends transaction markers to markerAPI on this node, or over pool to other brokers.
	markers   *markers.Loop
	markerAPI *groups.Markers

	shareShards *coord.Runtime[*share.Shard]
	shareState  *persister.Client
	// sharePeers are separate from pool, because a request holds its connection until it is committed.
	sharePeers    [persister.Connections]*peer.Pool
	shareCounters *metrics.ShareCoordinator
	shareGroupAPI *groups.ShareGroups

	backups *backup.Service // nil: the broker has no store

	// finished applies the retention that waits for groups. It has its own connections, so that it delays no transaction markers.
	finished      *finished.Service
	finishedPeers *peer.Pool
}

// start makes the coordinators, whose logs are partitions of table.
func (co *coordination) start(table *replica.Table) {
	co.table = table
	co.startGroups()
	co.startTxns()
	co.startShareCoordination()
	co.startCoordinators()
}

// startCreator makes the creator of topics, which also runs the coordinators' work in the background.
func (co *coordination) startCreator(c api.Controller) {
	co.topics = topics.NewCreator(co.live, c, co.served, co.logs.Logger(logCoord))
}

// apply passes a new image to the coordinators.
func (co *coordination) apply(img *meta.Image, d *meta.Delta) {
	co.groups.MetadataChanged(d)
	co.shareShards.MetadataChanged(d)
	for c := range d.TopicChanges() {
		co.coordinators.Apply(c)
	}
	co.publishTxns(img, d)
	if co.backups != nil {
		co.backups.Applied(img)
	}
	co.finished.Changed(d)
}

// close stops the work in the background first, because it uses the coordinators.
func (co *coordination) close() {
	if co.topics != nil {
		co.topics.Close()
	}
	if co.finishedPeers != nil {
		co.finishedPeers.Close()
	}
	if co.groups == nil { // start was not called.
		return
	}
	co.markers.Close()
	co.txns.Close()
	co.groups.Close()
	co.stopShareCoordination()
	co.pool.Close()
}

// startCoordinators connects the coordinators' runtimes, which must exist, with the leadership
// of their partitions.
func (co *coordination) startCoordinators() {
	inDoubt := indoubt.New(indoubt.Config{
		Txns: co.txns, Groups: co.groups, Image: co.image.Load, Leader: co.leaderOf, Peers: co.pool, SendMarkers: co.sendMarkers,
		Logger: co.logs.Logger(logCoord),
	})
	co.coordinators = coordinators.New(coordinators.Config{
		NodeID: co.live.Broker().NodeID, Image: co.image.Load, Served: co.served.Load, Log: co.coordinatorLog, InService: co.inService,
		Background: func(f func(context.Context)) { co.topics.Background(f) }, Logger: co.logs.Logger(logCoord),
	},
		coordinators.Kind{Topic: config.OffsetsTopic, Runtime: co.groups, Restore: inDoubt.Offsets},
		coordinators.Kind{Topic: config.TxnTopic, Runtime: co.txns, Restore: inDoubt.Transactions, Forget: co.markers.Forget},
		coordinators.Kind{Topic: internaltopic.ShareState, Runtime: co.shareShards},
	)
	co.registry.MustRegister(metrics.NewCoordinators(co.coordinatorLoadProblems))
}

// coordinatorLog implements coordinators.Config.Log.
func (co *coordination) coordinatorLog(topic *meta.Topic, partition, epoch int32) coord.Log {
	p := co.table.ByID(topic.ID, partition)
	if p == nil {
		return nil
	}
	return hosted.CoordinatorLog{Partition: p, Epoch: epoch, Guarded: co.verifies}
}

// verifies is transaction.partition.verification.enable.
func (co *coordination) verifies() bool { return co.live.Broker().Txn.VerifyPartitions }

// coordinatorLoadProblems lists the coordinators here that cannot load their logs, or only parts of
// them.
func (co *coordination) coordinatorLoadProblems() []metrics.Coordinator {
	var out []metrics.Coordinator
	for topic, t := range co.coordinators.LoadProblems {
		out = append(out, metrics.Coordinator{Topic: topic, Partition: t.Partition, Lost: t.Losses, Failing: t.Failing != nil})
	}
	return out
}
