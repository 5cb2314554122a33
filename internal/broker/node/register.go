// SPDX-License-Identifier: Apache-2.0

package node

import (
	"cmp"
	"context"
	"fmt"

	"gregor/internal/broker/node/join"
)

// register registers this broker, and waits until its own image contains the registration.
func (n *Node) register(ctx context.Context) error {
	if !n.live.Broker().IsBroker {
		return n.replicas.takeover.Join(n.Image())
	}
	ctx, cancel := n.state.untilFailure(ctx)
	defer cancel()
	if err := n.registerBroker(ctx); err != nil {
		return cmp.Or(n.state.err(), err)
	}
	return nil
}

// registerBroker catches up with the metadata, registers, and starts the heartbeats.
func (n *Node) registerBroker(ctx context.Context) error {
	if err := n.awaitMetadata(ctx); err != nil {
		return fmt.Errorf("the active controller is not reached: %w", err)
	}
	if err := n.control.refuseOlderController(); err != nil {
		return err
	}
	if err := n.replicas.takeover.Join(n.Image()); err != nil {
		return err
	}
	if err := n.tier.checkTieredTopics(); err != nil {
		return err
	}

	if abandoned := n.self.entry.Abandoned; abandoned != nil {
		n.replicas.table.NoteFormer(abandoned)
	}
	n.publisher.catchUp()
	n.replicas.noteMissingDirs()
	for _, d := range n.replicas.table.OutdatedDirs() {
		n.log.Error("a log directory is an older copy of what this broker had: its replicas do not lead until they have caught up, "+
			"and a partition without another complete replica has no leader until an unclean election", "dir", d.Path())
	}
	n.replicas.table.TellTruncations(n.replicas.truncationEvents())

	ready := n.alone() // then it can be unfenced without a heartbeat
	var epoch int64
	err := n.registrationTimeout().run(ctx, func(ctx context.Context) (err error) {
		epoch, err = n.replicas.membership.Register(ctx, n.control.client, ready)
		return err
	})
	if err != nil {
		return err
	}
	n.dirs.SetBrokerEpoch(epoch)

	for _, l := range n.replicas.table.Strays(n.image.Load(), join.MetadataLog) {
		n.replicas.logLeftover(l)
	}
	if logs, size := n.replicas.table.KeptSize(); logs > 0 {
		n.log.Warn("this broker keeps logs that are no part of the cluster; see gregor cluster kept list", "logs", logs, "bytes", size)
	}

	// Partitions that lost the end of their log in an unclean stop get a new leader epoch before
	// the first client request, so that no client has to retry.
	if err := n.registrationTimeout().run(ctx, n.raiseEpochs); err != nil {
		return err
	}
	for _, d := range n.dirs.All() {
		d.NoteBoot() // the controller knows now what was lost in a power failure before
	}

	n.replicas.cleaner.TellCheckpoints(n.replicas.table)
	n.replicas.requests.Start(n.control.client)
	n.replicas.beginRepairs()
	n.replicas.table.Registered(epoch)
	n.replicas.membership.Start(n.control.client, ready) // before the flush, which may take longer than a session
	n.replicas.membership.StartGenerations(n.replicas.table)
	n.replicas.flushRecovered()
	return nil
}

// awaitMetadata waits until this node has everything that is committed, for as long as it gets more of it.
func (n *Node) awaitMetadata(ctx context.Context) error {
	timeout := n.registrationTimeout()
	timeout.position = func() int64 { return n.Image().Version() + n.quorum.snapshotBytes() }
	return timeout.run(ctx, patientController{n.control.client}.CatchUp)
}

func (n *Node) raiseEpochs(ctx context.Context) error {
	return n.replicas.requests.RaiseEpochs(ctx, patientController{n.control.client})
}

// unfence has this broker unfenced, now that requests are served.
func (n *Node) unfence(ctx context.Context) error {
	if !n.live.Broker().IsBroker { // a controller has no partitions to serve
		return nil
	}
	return n.registrationTimeout().run(ctx, n.replicas.membership.Unfence)
}

// alone tells whether this node is the only broker and the active controller.
func (n *Node) alone() bool {
	img, id := n.image.Load(), n.live.Broker().NodeID
	for b := range img.Brokers() {
		if b.ID != id {
			return false
		}
	}
	leader, _, ok := n.quorum.leader()
	return ok && leader == id
}
