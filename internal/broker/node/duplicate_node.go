// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"fmt"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/quorum"
	"gregor/internal/broker/quorum/discovery"
)

// Two processes with copies of one disk have the same node.id and the same directory ids. They
// can only be told apart by the incarnation, a random id of each process
// (docs/architecture/membership.md). For brokers the controller checks it at the registration.
// Two copies of a voter are dangerous if both receive messages: one may acknowledge entries
// that the other does not have.

// handshake is this node's handshake once it belongs to a cluster.
func (e *clusterEntry) handshake() discovery.Handshake {
	return discovery.Handshake{Node: e.live.Broker().NodeID, Directory: e.voter.ID, Incarnation: e.incarnation,
		Cluster: e.cluster, Bootstrapped: true}
}

// findDuplicate sends a handshake to this voter's own address. If another process with a copy
// of the directory answers, this node fails, because the others communicate with that process.
func (n *Node) findDuplicate(ctx context.Context) bool {
	self, ok := n.quorum.Membership().ByID(n.live.Broker().NodeID)
	if !ok || self.Directory != n.entry.voter.ID {
		return false
	}
	if err := n.entry.findCopy(ctx, self); err != nil {
		n.fail(err)
		return true
	}
	return false
}

// findCopy returns an error if another process answers at this voter's address.
func (e *clusterEntry) findCopy(ctx context.Context, self quorum.Voter) error {
	addr, reached := "", false
	var g discovery.Handshake
	if a, err := voterAddr(e.live.Broker(), self); err == nil {
		addr = a
		g, reached = e.handshakeWith(ctx, addr)
	}
	if !reached || g.Node != self.ID || g.Directory != self.Directory || g.Incarnation == e.incarnation {
		return nil
	}
	return fmt.Errorf("another process runs as node %d at %s with a copy of this metadata directory (id %s): give one of them directories of its own",
		self.ID, addr, meta.FormatUUID(self.Directory))
}

// handshakeWith returns the handshake of the node at an address; false if none answers in time.
func (e *clusterEntry) handshakeWith(ctx context.Context, addr string) (discovery.Handshake, bool) {
	ctx, cancel := context.WithTimeout(ctx, e.live.Broker().Quorum.RequestTimeout)
	defer cancel()
	g, err := e.sendHandshake(ctx, addr, e.handshake())
	return g, err == nil
}
