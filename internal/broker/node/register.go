// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"fmt"
	"slices"

	"gregor/internal/broker/membership"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/meta/plan"
	"gregor/internal/broker/replica"
	"gregor/internal/broker/replica/partition"
	"gregor/internal/broker/storage"
)

// newMembership makes this broker's Membership.
func (n *Node) newMembership() *membership.Membership {
	return membership.New(membership.Config{
		Settings: n.live.Broker, Incarnation: n.entry.incarnation, Image: n.Image,
		Registration: n.registration, Endpoints: func() []meta.Endpoint { return endpoints(n.Advertised()) },
		Registered: n.registeredAgain, Offline: n.dirs.Offline, Cordoned: n.dirs.Cordoned, Misplaced: n.misplacedReplicas,
		QuorumLost: n.stopping.MajorityLost, Fail: n.fail, Failed: n.failed, Err: n.Err, Logger: n.log,
	})
}

// newRequests makes the Requests of this broker's partitions.
func (n *Node) newRequests() *membership.Requests {
	return membership.NewRequests(membership.RequestsConfig{
		ReplicasToRemove: n.replicasToRemove,
		Refused: func(topic [16]byte, index int32, c *partition.ISRChange) {
			n.table.Refused(topic, index, c)
		},
		TopicName: func(topic [16]byte) string {
			if t := n.image.Load().TopicByID(topic); t != nil {
				return t.Name
			}
			return ""
		},
		Metrics: n.metrics, Logger: n.logs.Logger(logReplica),
	})
}

// registration is this broker's registration.
func (n *Node) registration() plan.Registration {
	b := n.live.Broker()
	r := plan.Registration{
		ID: b.NodeID, ClusterID: n.entry.cluster, Incarnation: n.entry.incarnation,
		Endpoints: endpoints(n.Advertised()), Rack: b.Rack, Features: n.supported(),
		Clean: n.dirs.CleanShutdownEpoch(), Checked: true, Voter: n.asController(), Cordoned: n.dirs.Cordoned(), Dirs: n.dirs.Online(),
	}
	for _, p := range n.table.Losses() {
		loss := plan.LostTail
		if p.Gone {
			loss = plan.LostAll
		}
		r.Losses = append(r.Losses, plan.ReplicaLoss{Topic: p.Topic, Partition: p.Partition, Loss: loss})
	}
	return r
}

// misplacedReplicas are the replicas of this broker that are in another directory than in img.
func (n *Node) misplacedReplicas(img *meta.Image) []plan.DirAssignment {
	id := n.live.Broker().NodeID
	var out []plan.DirAssignment
	var t *meta.Topic
	for p, dir := range n.table.Homes { // by topic
		if t == nil || t.ID != p.Topic {
			t = img.TopicByID(p.Topic)
		}
		if t == nil {
			continue
		}
		if m := t.Partition(p.Partition); m != nil && m.HasReplica(id) && m.Dir(id) != dir {
			out = append(out, plan.DirAssignment{Dir: dir, Topic: p.Topic, Partition: p.Partition})
		}
	}
	slices.SortStableFunc(out, func(a, b plan.DirAssignment) int { return slices.Compare(a.Dir[:], b.Dir[:]) })
	return out
}

// register registers this broker, and waits until its own image contains the registration.
func (n *Node) register(ctx context.Context) error {
	if !n.live.Broker().IsBroker {
		return nil
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() { // ends with ctx
		select {
		case <-n.failed:
			cancel()
		case <-ctx.Done():
		}
	}()
	if err := n.registerBroker(ctx); err != nil {
		select {
		case <-n.failed:
			return n.failure
		default:
			return err
		}
	}
	return nil
}

// registerBroker catches up with the metadata, registers, and starts the heartbeats.
func (n *Node) registerBroker(ctx context.Context) error {
	if err := n.awaitMetadata(ctx); err != nil {
		return fmt.Errorf("the active controller is not reached: %w", err)
	}
	n.catchUp()
	for _, d := range n.table.OutdatedDirs() {
		n.log.Error("a log directory is an older copy of what this broker had: its replicas do not lead until they have caught up, "+
			"and a partition without another complete replica has no leader until an unclean election", "dir", d.Path())
	}
	n.table.TellTruncations(n.truncationEvents())
	ready := n.alone() // then it can be unfenced without a heartbeat
	var epoch int64
	err := n.registrationTimeout().run(ctx, func(ctx context.Context) (err error) {
		epoch, err = n.membership.Register(ctx, n.controllerClient, ready)
		return err
	})
	if err != nil {
		return err
	}
	n.dirs.SetBrokerEpoch(epoch)
	n.logLeftovers(n.table.Strays(n.image.Load(), metadataLog))
	// Partitions that lost the end of their log in an unclean stop get a new leader epoch before
	// the first client request, so that no client has to retry.
	if err := n.registrationTimeout().run(ctx, n.raiseEpochs); err != nil {
		return err
	}
	for _, d := range n.dirs.All() {
		d.NoteBoot() // the controller knows now what was lost in a power failure before
	}
	n.requests.Start(n.controllerClient)
	n.beginRepairs()
	n.table.Registered(epoch)
	n.membership.Start(n.controllerClient, ready) // before the flush, which may take longer than a session
	n.membership.StartGenerations(n.table)
	n.flushRecovered()
	return nil
}

// awaitMetadata waits until this node has everything that is committed, for as long as it gets more of it.
func (n *Node) awaitMetadata(ctx context.Context) error {
	timeout := n.registrationTimeout()
	timeout.position = func() int64 { return n.Image().Version() }
	return timeout.run(ctx, n.controllerClient.CatchUp)
}

func (n *Node) raiseEpochs(ctx context.Context) error {
	return n.requests.RaiseEpochs(ctx, n.controllerClient)
}

// logLeftovers logs what became of logs that the broker found on its disks and does not use.
func (n *Node) logLeftovers(leftovers []replica.Leftover) {
	log := n.logs.Logger(logReplica)
	for _, l := range leftovers {
		name := l.Name.String()
		switch {
		case l.Err != nil:
			log.Warn("a log that this broker no longer uses cannot be removed", "dir", l.Dir, "log", name, "error", l.Err)
		case l.KeptAt != "":
			log.Warn("a log is set aside, because another directory has a newer copy", "log", name, "kept_at", l.KeptAt)
		default:
			log.Info("a replica is deleted, because it was moved away while this broker was down", "dir", l.Dir, "log", name)
		}
	}
}

// truncationEvents logs the truncation of committed records.
func (n *Node) truncationEvents() replica.TruncationEvents {
	log := n.logs.Logger(logReplica)
	return replica.TruncationEvents{
		Kept: func(name storage.Name, r storage.TruncatedRecords) {
			log.Error("the leader lacks acknowledged records: they are removed from this replica, and kept aside",
				"topic", name.Topic, "partition", name.Partition, "first_offset", r.First, "last_offset", r.Next-1, "kept_at", r.Path)
		},
		Failed: func(name storage.Name, err error) {
			log.Error("the leader lacks acknowledged records, and they cannot be kept aside: this replica does not follow until they can",
				"topic", name.Topic, "partition", name.Partition, "error", err)
		},
	}
}

// registeredAgain sets this broker's new epoch.
func (n *Node) registeredAgain(epoch int64) {
	n.dirs.SetBrokerEpoch(epoch)
	n.table.Registered(epoch)
}

// unfence has this broker unfenced, now that requests are served.
func (n *Node) unfence(ctx context.Context) error {
	if !n.live.Broker().IsBroker { // a controller has no partitions to serve
		return nil
	}
	return n.registrationTimeout().run(ctx, n.membership.Unfence)
}

// alone tells whether this node is the only broker and the active controller.
func (n *Node) alone() bool {
	img, id := n.image.Load(), n.live.Broker().NodeID
	for b := range img.Brokers() {
		if b.ID != id {
			return false
		}
	}
	leader, _, ok := n.leader()
	return ok && leader == id
}
