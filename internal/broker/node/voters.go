// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/quorum"
	"gregor/internal/broker/quorum/discovery"
	"gregor/internal/broker/quorum/voting"
	"gregor/internal/protocol/apierror"
	"gregor/internal/protocol/wire/peer"
)

// newVoterChanges makes the Changes for requests to change voters.
func (n *Node) newVoterChanges() *voting.Changes {
	b := n.live.Broker()
	return voting.New(voting.Config{
		NodeID: b.NodeID, Cluster: n.entry.cluster, Listener: controllerListener(b), RequestTimeout: b.Quorum.RequestTimeout,
		Quorum: n.quorum, Image: n.Image,
		Leader: func() (int32, bool) {
			id, _, ok := n.leader()
			return id, ok
		},
		Ask: func(ctx context.Context, id int32, req kmsg.Request) (kmsg.Response, error) {
			return peer.Ask[kmsg.Response](ctx, n.controllers.To(id), req)
		},
		Handshake: func(ctx context.Context, addr string) (discovery.Handshake, error) {
			return n.entry.sendHandshake(ctx, addr, n.entry.handshake())
		},
	})
}

// ChangeVoters implements api.VoterChanges.
func (n *Node) ChangeVoters(ctx context.Context, req kmsg.Request) error {
	return n.voters.ChangeVoters(ctx, req)
}

// resignTimeout is how long another voter may take to become the leader.
const resignTimeout = 5 * time.Second

// resign has another voter take over from a leader. A repeated request changes nothing.
func (n *Node) resign(ctx context.Context, req *kmsg.ElectLeadersRequest, leader int32) error {
	_, err := n.voters.AtLeader(ctx, req, &req.UnknownTags, func(ctx context.Context) error {
		if leader != n.live.Broker().NodeID {
			return nil
		}
		ctx, cancel := context.WithTimeout(ctx, resignTimeout)
		defer cancel()
		n.quorum.TransferLeadership(ctx)
		if s := n.quorum.Status(); s.Leader == s.ID {
			return apierror.New(kerr.EligibleLeadersNotAvailable, "No other voter has taken over.")
		}
		return nil
	})
	return err
}

// startVoterUpdater starts the voting.Updater if this node is a controller.
func (n *Node) startVoterUpdater() {
	b := n.live.Broker()
	if !b.IsController {
		return
	}
	n.voterUpdater = voting.StartUpdater(voting.UpdaterConfig{
		Changes: n.voters, Settings: n.live.Broker, ID: n.entry.voter, WriteID: n.entry.writeVoterID,
		Self: func() quorum.Voter {
			return quorum.Voter{ID: b.NodeID, Directory: n.entry.voter.ID, Endpoints: n.controllerEndpoints()}
		},
		Register: n.registerController, HasDuplicate: n.findDuplicate, Logger: n.logs.Logger(logQuorum),
	})
}

// registerController registers this controller with the active one, if that does not know it
// yet. The registration of a broker includes that of its controller, which can be removed since.
func (n *Node) registerController(ctx context.Context) error {
	own, img := n.asController(), n.image.Load()
	c := img.Controller(own.ID)
	if n.live.Broker().IsBroker && (c != nil || img.Broker(own.ID) == nil) {
		return nil
	}
	if img.ClusterID() == "" || c != nil && c.Incarnation == own.Incarnation && c.Directory == own.Directory {
		return nil
	}
	return n.controllerClient.RegisterController(ctx, *own)
}
