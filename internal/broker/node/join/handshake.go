// SPDX-License-Identifier: Apache-2.0

package join

import (
	"context"
	"fmt"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/quorum"
	"gregor/internal/broker/quorum/discovery"
	"gregor/internal/protocol/extension"
	"gregor/internal/protocol/wire/peer"
)

// Two processes with copies of one disk have the same node.id and the same directory ids. They
// can only be told apart by the incarnation, a random id of each process
// (docs/architecture/membership.md). For brokers the controller checks it at the registration.
// Two copies of a voter are dangerous if both receive messages: one may acknowledge entries
// that the other does not have.

// Handshake is this node's handshake once it belongs to a cluster.
func (e *Entry) Handshake() discovery.Handshake {
	return discovery.Handshake{Node: e.cfg.Live.Broker().NodeID, Directory: e.Voter.ID, Incarnation: e.Incarnation,
		Cluster: e.Cluster, Bootstrapped: true, Founding: e.Founding.Own()}
}

// FindCopy returns an error if another process answers at this voter's address.
func (e *Entry) FindCopy(ctx context.Context, self quorum.Voter) error {
	addr, reached := "", false
	var g discovery.Handshake
	if a, err := VoterAddr(e.cfg.Live.Broker(), self); err == nil {
		addr = a
		g, reached = e.HandshakeWith(ctx, addr)
	}
	if !reached || g.Node != self.ID || g.Directory != self.Directory || g.Incarnation == e.Incarnation {
		return nil
	}
	return fmt.Errorf("another process runs as node %d at %s with a copy of this metadata directory (id %s): give one of them directories of its own",
		self.ID, addr, meta.FormatUUID(self.Directory))
}

// HandshakeWith returns the handshake of the node at an address; false if none answers in time.
func (e *Entry) HandshakeWith(ctx context.Context, addr string) (discovery.Handshake, bool) {
	ctx, cancel := context.WithTimeout(ctx, e.cfg.Live.Broker().Quorum.RequestTimeout)
	defer cancel()
	g, err := e.SendHandshake(ctx, addr, e.Handshake())
	return g, err == nil
}

// SendHandshake sends a handshake to an address, over a new connection, and returns the answer.
func (e *Entry) SendHandshake(ctx context.Context, addr string, g discovery.Handshake) (discovery.Handshake, error) {
	p := peer.New(e.cfg.Peer(), func() (string, error) { return addr, nil })
	defer p.Close()
	a, err := p.Do(ctx, peer.Request{Key: extension.KeyHandshake, Flexible: true, Body: g.Append(nil)})
	if err != nil {
		return discovery.Handshake{}, err
	}
	defer a.Release()
	return discovery.Decode(a.Body)
}
