// SPDX-License-Identifier: Apache-2.0

package node

import (
	"time"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/node/founding"
	"gregor/internal/broker/quorum/discovery"
)

// seeAsker notes the founding of a node that has sent a handshake.
func (qm *quorumMember) seeAsker(asker, own discovery.Handshake) {
	qm.seeFounding(founding.Sighting{Node: asker.Node, Founding: asker.Founding, At: qm.now()}, asker.Cluster == own.Cluster)
}

// seeSource notes the founding of a controller from which this node is about to fetch.
func (qm *quorumMember) seeSource(source, own discovery.Handshake) {
	x := founding.Sighting{Node: source.Node, Founding: source.Founding, Source: true, At: qm.now()}
	qm.seeFounding(x, source.Cluster == own.Cluster)
}

func (qm *quorumMember) seeFounding(x founding.Sighting, sameCluster bool) {
	if !sameCluster {
		return
	}
	state := &qm.entry.Founding
	if state.See(x) {
		qm.log.Error("a node belongs to another incarnation of this cluster; nothing is exchanged with it; see "+founding.Guide,
			"other", x.Node, "its_incarnation", founding.Name(x.Founding), "own_incarnation", founding.Name(state.Own()))
	}
	_ = qm.foundingWaits() // It begins to wait now, and others ask for the result.
}

// foundingWaits returns the reason if this node's founding waits for an operator.
func (qm *quorumMember) foundingWaits() error {
	state := &qm.entry.Founding
	var committed *meta.Image
	if qm.receiver.Load() != nil && qm.raft.Status().Leading {
		committed = qm.raft.Committed()
	}

	if qm.live.Broker().IsController && state.Judge(committed, qm.now()) {
		qm.log.Error("the controller refuses all requests", "reason", state.Waits())
		if err := qm.entry.SaveFounding(); err != nil {
			qm.log.Error("a restart may end the wait for an operator", "error", err)
		}
	}
	return state.Waits()
}

// foundingProblem returns the reason if a founding keeps this node from its cluster.
func (qm *quorumMember) foundingProblem(now time.Time) error {
	if err := qm.entry.Founding.Waits(); err != nil {
		return err
	}
	return qm.entry.Founding.Excluded(now)
}

// confirmFounding tells whether an image is of this node's founding, and stops the node if it is not. That is the last
// defence, after the handshakes.
func (pub *publisher) confirmFounding(img *meta.Image, d *meta.Delta) bool {
	entry := pub.self.entry
	if err := entry.Founding.Confirm(img.Created()); err != nil {
		pub.state.fail(err)
		return false
	}
	if !d.Cluster {
		return true
	}

	if err := entry.SaveFounding(); err != nil {
		pub.log.Warn("the incarnation of the cluster is not noted in every log directory until the next start", "error", err)
	}
	return true
}
