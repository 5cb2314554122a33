// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"slices"
	"sync"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/link"
	"gregor/internal/broker/membership"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/node/cleaner"
	"gregor/internal/broker/node/health"
	"gregor/internal/broker/node/join"
	"gregor/internal/broker/node/logdirs"
	"gregor/internal/broker/node/metrics"
	"gregor/internal/broker/node/peers"
	"gregor/internal/broker/node/takeover"
	"gregor/internal/broker/node/throttle"
	"gregor/internal/broker/node/topics"
	"gregor/internal/broker/replica"
	"gregor/internal/broker/replica/delivery"
	"gregor/internal/broker/storage"
	"gregor/internal/broker/storage/keyindex"
	"gregor/internal/config"
	"gregor/internal/protocol/wire/peer"
)

// replicaHost has the replicas of this node, their maintenance, and the broker's membership in the cluster.
//
// openDirs sets table, membership and requests. The last two exist on a controller that is no broker too, but
// are not started there.
type replicaHost struct {
	env
	fs          vfs.FS
	dirs        *logdirs.Set
	entry       *join.Entry
	self        *identity
	connector   *peers.Connector
	health      *health.Monitor
	schemaCheck topics.SchemaCheck
	remote      replica.Remote // nil: there is no store
	quorumLost  func(context.Context) <-chan struct{}
	inService   func() bool // tells whether this broker cannot have been fenced yet
	keyIndex    keyindex.Tuning
	takeover    *takeover.Takeover

	table      *replica.Table
	membership *membership.Membership
	headroom   membership.MemoryHeadroom
	requests   *membership.Requests // of partitions, to the controller
	cleaner    *cleaner.Cleaner
	ticker     *ticker
	room       roomSearch
	links      *link.Service
	// linkPeers carry the requests of links to other brokers.
	linkPeers *peer.Pool
	// delivery serves share groups at the partitions that this node leads.
	delivery *delivery.Service
	// deadLetterPeers carry nothing else, so that a slow topic does not delay other requests of brokers.
	deadLetterPeers *peer.Pool
}

// openDirs opens the log directories, and the table of the partitions that they hold.
func (h *replicaHost) openDirs(context.Context) error {
	b := h.live.Broker()
	cluster, err := h.dirs.ClusterID()
	if err != nil {
		return err
	}
	if err := h.entry.Prepare(cluster); err != nil {
		return err
	}
	h.membership = h.newMembership()
	h.requests = h.newRequests()
	h.table = replica.NewTable(replica.Config{
		NodeID: b.NodeID, Controller: h.requests, Topic: h.topicConfig, MaxLag: b.Replica.LagMax, InService: h.inService,
		Fetch: h.fetchConfig(), RackAware: func() bool { return h.live.Broker().Replica.RackAware },
		Events: h.storageEvents(), Cordoned: func(d *storage.Dir) bool { return d.Full() || h.dirs.IsCordoned(d) },
		Stray: func(dir string, name storage.Name) {
			h.log.Warn("a log on disk belongs to no topic; it is kept and not used", "dir", dir, "log", name.String())
		},
		Leftover:   h.logLeftover,
		EmptiedDir: h.dirs.EmptiedLogDir, StandsIn: h.standsIn, AllowsUnclean: h.allowsUnclean, OpenedLate: h.membership.ReplicaMoved,
		GivenUp: h.logGivenUp, LeftOut: h.dirs.LeftOut,
		Creating: h.cleaner.Creating, Deleting: h.cleaner.Deleting, AppliedLate: h.appliedLate,
		Moves: h.moveEvents(), Throttle: h.pauseWhileFull(throttle.New(h.live.Broker, h.image.Load)), Now: h.stamp,
		Remote: h.remote, SkipUploaded: func() bool { return h.live.Broker().Tier.FollowersSkipUploaded }, KeyIndex: h.keyIndex,
	})
	h.live.Subscribe(h.settingsChanged)
	err = h.dirs.Open(h.entry.Cluster, h.table.Events(), h.table.AddDir)
	h.entry.SetDirs(h.dirs.All(), h.dirs.Metadata())
	if err == nil {
		h.logEmptiedDirs(nil)
		h.rememberDirs(nil)
	}
	h.registry.MustRegister(metrics.NewSafeguards(h.safeguards), metrics.NewCompaction(h.cleaner.Progress))
	h.registry.MustRegister(metrics.NewKeys(func() metrics.Keys { return metrics.KeysOf(h.table) }))
	return err
}

// settingsChanged applies the dynamic settings that nothing would read again soon enough.
func (h *replicaHost) settingsChanged(old, now *config.Broker) {
	if !slices.Equal(old.CordonedDirs, now.CordonedDirs) {
		h.membership.HeartbeatNow() // The controller places new replicas by the cordons in the heartbeats.
	}
	if old.Replica.Fetchers != now.Replica.Fetchers {
		h.table.SpreadFetchers()
	}
}

// safeguards returns what this node holds back after a loss of metadata.
func (h *replicaHost) safeguards() metrics.Safeguards {
	foundings := &h.entry.Founding
	s := metrics.Safeguards{FoundingWaits: foundings.Waits() != nil, OtherNodes: int64(len(foundings.Others(h.now())))}
	s.KeptLogs, s.KeptBytes = h.table.KeptSize()
	return s
}

// appliedLate implements replica.Config.AppliedLate.
func (h *replicaHost) appliedLate(err error) {
	if err != nil {
		h.log.Error("not all of the metadata could be carried out", "error", err)
	}
	h.links.Changed()
}

// topicConfig implements replica.Config.Topic.
func (h *replicaHost) topicConfig(img *meta.Image, name string) *replica.TopicConfig {
	return topics.ReplicaConfig(h.live.Broker(), img, name, h.schemaCheck)
}

// startMaintenance starts the periodic checks and the cleaner.
func (h *replicaHost) startMaintenance() {
	marked := false
	h.ticker = startTicker(h.table, h.live.Broker().Replica.LagMax, func(now time.Time) {
		if conditions := h.health.State().All; marked || len(conditions) > 0 {
			h.table.MarkImpaired(conditions, now)
			marked = len(conditions) > 0
		}
		if len(h.health.State().Own) == 0 { // The controller would keep an impaired broker out.
			h.table.RemindLeaders()
		}
		h.metrics.Sample(now)
	})
	h.cleaner.Start(h.table)
	h.startRoomSearch()
}

func (h *replicaHost) stopMaintenance() {
	h.stopRoomSearch()
	if h.ticker != nil {
		h.ticker.close()
	}
	h.cleaner.Close()
	h.stopLinks()
}

// handOver has other brokers lead this one's partitions, and ends the heartbeats.
func (h *replicaHost) handOver(ctx context.Context) {
	if h.membership != nil {
		h.membership.ControlledShutdown(ctx)
	}
}

func (h *replicaHost) heartbeatNow() {
	if h.membership != nil {
		h.membership.HeartbeatNow()
	}
}

func (h *replicaHost) stopHeartbeats() {
	if h.membership != nil {
		h.membership.Close()
	}
}

func (h *replicaHost) stopRequests() {
	if h.requests != nil {
		h.requests.Close()
	}
}

func (h *replicaHost) close() {
	if h.table != nil {
		h.table.Close()
	}
}

// flushRecovered flushes the logs that were recovered after an unclean stop, before the first
// client request: until then the high watermark could be lower than before the stop.
func (h *replicaHost) flushRecovered() {
	var behind []*storage.Log
	for _, p := range h.table.All() {
		if l := p.Log(); l != nil && l.Flushed() < l.End() && l.Config().Durable {
			behind = append(behind, l)
			_ = l.StartFlush() // a failed directory is reported by an event
		}
	}
	for _, l := range behind {
		_ = l.Flush() // as above
	}
}

// ticker calls the periodic functions of the partition table and of the metrics.
type ticker struct {
	stop chan struct{}
	wg   sync.WaitGroup
}

func startTicker(table *replica.Table, maxLag time.Duration, everySecond func(time.Time)) *ticker {
	t := &ticker{stop: make(chan struct{})}
	every := max(maxLag/2, time.Second)
	t.wg.Go(func() {
		tick := time.NewTicker(every)
		defer tick.Stop()
		disks := time.NewTicker(time.Second)
		defer disks.Stop()
		for {
			select {
			case now := <-tick.C:
				table.Tick(now)
			case now := <-disks.C:
				table.CheckLostLogs()
				everySecond(now)
			case <-t.stop:
				return
			}
		}
	})
	return t
}

func (t *ticker) close() {
	close(t.stop)
	t.wg.Wait()
}
