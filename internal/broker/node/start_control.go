// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"time"

	"gregor/internal/broker/api"
	"gregor/internal/broker/controllerapi"
	"gregor/internal/broker/coord"
	"gregor/internal/broker/coord/group"
	"gregor/internal/broker/coord/group/classic"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/meta/controller"
	"gregor/internal/broker/meta/plan"
	"gregor/internal/broker/meta/schema"
	"gregor/internal/broker/quorum"
	"gregor/internal/broker/storage"
	"gregor/internal/config"
)

// metadataLog is the name of the quorum's log, and metadataID its topic id in Kafka
// (Uuid.METADATA_TOPIC_ID).
var (
	metadataLog = storage.Name{Topic: config.MetadataTopic, Partition: 0}
	metadataID  = meta.UUID{15: 1}
)

// startControl opens the metadata log, and starts the controller, the quorum, and what
// depends on the metadata.
func (n *Node) startControl(ctx context.Context) error {
	b := n.live.Broker()
	n.caughtUp = !b.IsBroker // a controller hosts nothing
	n.startGroups()
	n.startTxns()
	n.startCoordinators()
	n.controller = controller.New(controller.Config{
		BootstrapRecords: n.initialRecords, Now: n.cfg.Now,
		Fault: func(name string, err error) {
			n.log.Error("controller contradicts itself", "request", name, "error", err)
		},
	})
	env := plan.Env{
		Random: rand.NewPCG(rand.Uint64(), rand.Uint64()), Schema: schema.Schema{Live: n.live},
		Partitions: b.Creation.NumPartitions, Replication: b.Creation.ReplicationFactor,
		Supported: n.supported(), Voters: n.voterIDs, Node: b.NodeID, Authorizer: b.Security.Authorizer,
	}
	env.Policies = n.custom.policies()
	n.members = n.newMembers(env)
	n.controllerService = controllerapi.NewService(n.controller, n.members, env)
	n.controllerService.Measure = api.Measure
	n.controllerService.Rights = n.access.rightsOf
	n.controllerService.Quota = n.quotas.mutation
	n.controllerService.Tokens, n.controllerService.Now = n.tokenIssuer(), n.cfg.Now
	n.controllerService.RightsKnown = n.access.current.Load
	n.startRaftSender()
	if err := n.entry.openLog(ctx, n.openQuorum); err != nil {
		return err
	}
	n.connectQuorum()
	n.controller.Start(n.quorum)
	n.members.Start()
	n.controllerClient = controllerapi.New(controllerapi.Config{
		Node: b.NodeID, Local: n.controllerService, Follower: n.quorum, Location: controllerLocation{nodeID: b.NodeID, changed: n.quorum.LeaderChanged, leader: n.leader, former: &n.formerLeader},
		Peer: n.peerConfig(), Timeout: b.RequestTimeout, Caller: api.CallerOf, Groups: n.forwardedGroups, ClientID: n.quotas.forwardedID,
	})
	n.ids = controllerapi.NewProducerIDs(n.controllerClient)
	n.topics = newCreator(n.live, api.WithoutWaits(api.Audited(n.controllerClient, n.audit, n)), &n.image, n.logs.Logger(logCoord))
	n.voters = n.newVoterChanges()
	n.startVoterUpdater()
	n.balancer = startBalancer(balancerConfig{
		settings: n.live.Broker, image: n.Image, active: n.controller.Active, do: n.controllerClient.Do, log: n.log,
	})
	if b.Security.Authorizer {
		n.access.stopAwaiting = n.startAwaitingRules()
	}
	return n.buildAPI()
}

// initialRecords are the first records of a new cluster: its id, feature levels, users and
// controllers.
func (n *Node) initialRecords() []meta.Record {
	records := []meta.Record{meta.ClusterRecord{ID: n.entry.cluster, Created: n.cfg.Now().UnixMilli()}}
	for _, f := range n.supported() {
		records = append(records, meta.FeatureRecord{Name: f.Name, Level: n.initialLevel(f)})
	}
	// The setting is the same for all brokers, because the controller and the leaders must
	// agree on which replicas are eligible leaders.
	if v, ok := n.live.Broker().TopicDefault(minISR); ok {
		records = append(records, meta.ConfigRecord{Resource: meta.Resource{Type: meta.BrokerResource}, Key: minISR, Value: &v})
	}
	for _, u := range n.entry.users {
		records = append(records, u)
	}
	for _, v := range n.entry.voters {
		if len(v.Endpoints) > 0 {
			records = append(records, meta.ControllerRecord{Controller: meta.Controller{ID: v.ID, Directory: v.Directory, Endpoints: v.Endpoints}})
		}
	}
	return records
}

func (n *Node) startGroups() {
	b := n.live.Broker()
	shard := &group.Config{
		Share:           n.shareGroups(),
		Streams:         n.streamsGroups(),
		Consumer:        n.consumerGroups(),
		Classic:         classic.Config{InitialRebalanceDelay: b.Groups.InitialRebalanceDelay, MaxSize: b.Groups.MaxSize},
		OffsetRetention: b.Offsets.Retention, RetentionCheck: b.Offsets.RetentionCheck, MaxMetadata: b.Offsets.MetadataMaxBytes,
	}
	n.groups = coord.New(coord.Config[*group.Shard]{
		New:          func(int32) *group.Shard { return group.New(shard) },
		WriteTimeout: b.Offsets.CommitTimeout, LoadBytes: b.Offsets.LoadBufferBytes,
		Events: n.groupEvents(), Now: n.cfg.Now, Effect: n.groupEffect,
	})
}

// flushRecovered flushes the logs that were recovered after an unclean stop, before the first
// client request: until then the high watermark could be lower than before the stop.
func (n *Node) flushRecovered() {
	var behind []*storage.Log
	for _, p := range n.table.All() {
		if l := p.Log(); l != nil && l.Flushed() < l.End() && l.Config().Durable {
			behind = append(behind, l)
			_ = l.Flush(false) // a failed directory is reported by an event
		}
	}
	for _, l := range behind {
		_ = l.Flush(true) // as above
	}
}

// publish processes a new image. Settings are applied at once, because the connection to the
// controller may need them. The rest waits until this broker has caught up: after a restart it
// first gets older metadata again, which must not be applied. The deletion of a topic that was
// created again since, for example, would delete its records.
func (n *Node) publish(img *meta.Image, d *meta.Delta) {
	n.publishing <- struct{}{}
	defer func() { <-n.publishing }()
	n.checkLevel(img)
	n.applySettings(img, d)
	if d.Quotas {
		n.quotas.apply(d.Old, img)
	}
	if !n.caughtUp {
		n.image.Store(img)
		return
	}
	n.apply(img, d)
}

// catchUp applies the metadata, once this node has everything that is committed. That opens the logs,
// and recovers them after an unclean stop.
func (n *Node) catchUp() {
	n.publishing <- struct{}{}
	defer func() { <-n.publishing }()
	n.caughtUp = true
	n.loadRules()
	img := n.image.Load()
	n.apply(img, meta.Diff(meta.Empty(), img))
	n.compareMinISR(img)
}

const minISR = "min.insync.replicas"

// compareMinISR logs a warning if the properties file has another value than the cluster, whose
// value is in force.
func (n *Node) compareMinISR(img *meta.Image) {
	written, where, ok := n.cfg.Settings.Written(minISR)
	if counts, has := img.Settings(meta.BrokerResource, "").Get(minISR); ok && has && counts != written {
		n.log.Warn("this setting is not in force: the cluster has a value of its own, which kafka-configs --entity-type brokers --entity-default changes",
			"setting", minISR, "written", written, "in", where, "in_force", counts)
	}
}

// apply passes an image to the components in this order: partitions, because a request that
// sees a new topic needs them; the rules of access control; the pointer that requests read; coordinators, which clients find
// by that pointer.
func (n *Node) apply(img *meta.Image, d *meta.Delta) {
	n.subscribeTelemetry(img, d)
	deleted := n.cleaner.BeginDelete(n.table, d)
	if err := n.table.Apply(d); err != nil {
		n.log.Error("not all of the metadata could be carried out", "error", err)
	}
	deleted()
	if n.access.current.Load() {
		n.access.apply(n.live.Broker().Security, img)
	}
	n.image.Store(img)
	n.metrics.MetadataChanged(d, n.leadsQuorum())
	n.groups.MetadataChanged(d)
	n.shareShards.MetadataChanged(d)
	for c := range d.TopicChanges() {
		n.coordinators.Apply(c)
	}
	n.publishTxns(img, d)
	if n.cfg.Published != nil {
		n.cfg.Published(img)
	}
}

// applySettings applies dynamic broker settings.
func (n *Node) applySettings(img *meta.Image, d *meta.Delta) {
	own := strconv.Itoa(int(n.live.Broker().NodeID))
	for _, r := range d.Configs {
		if r.Type != meta.BrokerResource || r.Name != "" && r.Name != own {
			continue
		}
		for _, err := range n.live.Apply(img.Settings(meta.BrokerResource, "").Map(), img.Settings(meta.BrokerResource, own).Map()) {
			n.log.Warn("a dynamic setting cannot be used", "error", err)
		}
		return
	}
}

func (n *Node) quorumEvents() quorum.Events {
	log := n.logs.Logger(logQuorum)
	return quorum.Events{
		Warning: func(err error) { log.Warn("metadata log", "warning", err) },
		Stalled: func(d time.Duration) { log.Error("the metadata log's disk does not answer", "for", d) },
		Recovered: func(d time.Duration) {
			log.Info("the metadata log's disk answers again", "after", d)
		},
		LeaderExited: func(v quorum.Voter) {
			log.Warn("the process of the active controller is gone; another is elected", "controller", v.ID)
		},
		Snapshot: func(index uint64, bytes int64, took time.Duration) {
			log.Debug("metadata snapshot written", "index", index, "bytes", bytes, "took", took)
		},
		Failed:        func(err error) { n.fail(fmt.Errorf("metadata log: %w", err)) },
		VotersChanged: n.votersChanged,
	}
}
