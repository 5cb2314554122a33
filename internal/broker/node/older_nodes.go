// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/node/join"
	"gregor/internal/broker/node/peers"
	"gregor/internal/broker/quorum"
)

// This release has no code for the levels of gregor.version below meta.BaseLevel, and yet opens the data of every release.
//
// If all nodes have been stopped, the controller raises the level when it becomes active (controller.Config.LowestLevel). It waits
// for no node that is down. From then on, the level keeps out the programs that do not support it.
//
// If earlier releases still run at such a level, the same raise could take them out of service, and would close the way back without
// the operator's decision. So the node that starts is refused instead:
//
//  1. Before a node writes anything, it asks the nodes that its stored metadata and its settings name.
//  2. It checks the current metadata before it registers. A level that is still too low shows that an earlier release is the active
//     controller. This finds the nodes that have started meanwhile, and it is the only check of a node with empty directories.
//
// Once meta.BaseLevel is in force, nobody is asked.

// refuseOlderBeforeWriting is step 1.
func (cp *controlPlane) refuseOlderBeforeWriting(ctx context.Context) error {
	stored, err := quorum.ReadSalvageUntil(cp.quorum.fs, cp.entry.MetadataPath(), cp.hasLowestLevel)
	if err != nil || stored.Image.ClusterID() == "" {
		return nil //nolint:nilerr // The phase that opens the metadata log reports or repairs its faults.
	}
	cp.storesLowestLevel = cp.hasLowestLevel(stored.Image)
	if cp.storesLowestLevel {
		return nil
	}
	if err := cp.askOtherNodes(ctx, stored.Image, stored.Voters); err != nil {
		return err
	}

	cp.log.Info("the stored feature level is below the lowest of this release, so the controller raises it",
		"feature", meta.GregorVersion, "stored", stored.Image.Level(), "lowest", cp.lowestLevel())
	return nil
}

// refuseOlderController is step 2 for a node that has caught up with the active controller.
func (cp *controlPlane) refuseOlderController() error {
	img := cp.image.Load()
	if cp.hasLowestLevel(img) {
		return nil
	}

	err := fmt.Errorf("the running cluster has %s=%d, and this release needs %d: %s",
		meta.GregorVersion, img.Level(), cp.lowestLevel(), meta.WaysToBaseLevel())
	cp.state.fail(err)
	return err
}

// refuseOlderBeforeVoting is step 2 for a controller, before it registers or asks to become a voter. A voter asks the other nodes
// instead of waiting for the current metadata, which may not reach it until it has announced a new address.
func (cp *controlPlane) refuseOlderBeforeVoting(ctx context.Context) error {
	img := cp.image.Load()
	switch {
	case cp.storesLowestLevel || cp.hasLowestLevel(img):
		return nil
	case !cp.quorum.raft.Membership().Self:
		if err := cp.client.CatchUp(ctx); err != nil {
			return err
		}
		return cp.refuseOlderController()
	case cp.live.Broker().IsBroker || img.ClusterID() == "":
		return nil // The broker or a later call checks.
	}

	err := cp.askOtherNodes(ctx, img, cp.quorum.voters())
	if err != nil && ctx.Err() == nil {
		cp.state.fail(err)
	}
	return err
}

// lowestLevel is meta.BaseLevel, except in the nodes that stand for earlier releases in tests.
func (cp *controlPlane) lowestLevel() int16 {
	i := slices.IndexFunc(cp.self.features, func(f meta.FeatureRange) bool { return f.Name == meta.GregorVersion })
	return cp.self.features[i].Min
}

// hasLowestLevel stays true for all later images, because the level never falls.
func (cp *controlPlane) hasLowestLevel(img *meta.Image) bool { return img.Level() >= cp.lowestLevel() }

func (cp *controlPlane) askOtherNodes(ctx context.Context, img *meta.Image, voters []quorum.Voter) error {
	return cp.connector.RefuseOlder(ctx, img.ClusterID(), cp.otherNodes(img, voters))
}

// otherNodes returns the addresses of the controllers and brokers that the settings and the metadata name.
func (cp *controlPlane) otherNodes(img *meta.Image, voters []quorum.Voter) (all []peers.Address) {
	b := cp.live.Broker()
	add := func(node int32, listener, hostPort string) {
		a := peers.Address{Listener: listener, HostPort: hostPort}
		if node != b.NodeID && !slices.Contains(all, a) {
			all = append(all, a)
		}
	}

	for _, addr := range b.QuorumBootstrap {
		add(-1, b.ControllerListener(), addr)
	}
	for _, v := range b.QuorumVoters {
		add(v.ID, b.ControllerListener(), v.Addr)
	}
	for _, v := range voters {
		for _, addr := range join.VoterAddrs(b, v) {
			add(v.ID, b.ControllerListener(), addr)
		}
	}

	for broker := range img.Brokers() {
		endpoints := broker.Endpoints // A node that is only a controller may not know which of them is for nodes.
		if e, ok := interBrokerEndpoint(broker, b.ListenerOfBrokers); ok {
			endpoints = []meta.Endpoint{e}
		}
		for _, e := range endpoints {
			add(broker.ID, e.Listener, net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port))))
		}
	}
	return all
}
