// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/node/clocks"
	"gregor/internal/protocol/wire/peer"
)

// stamp returns the time to store with new data. Unlike now, it is not behind the time of the controllers.
func (e env) stamp() time.Time { return e.clock.Stamp(e.now()) }

// clockTag is this node's answer to a node that asks for its time.
func (n *Node) clockTag() []byte { return clocks.Tag(n.clock, n.cfg.Now()) }

// pollClocks begins to ask the voters for their times. It uses connections of its own, because a request about the quorum may
// wait for long, and a timeout would end the other requests on its connection.
func (qm *quorumMember) pollClocks() {
	qm.clockPeers = peer.NewPool(qm.connector.ToControllers(), qm.controllerAddr)
	qm.clocks = clocks.Start(clocks.Config{
		NodeID: qm.live.Broker().NodeID, Clock: qm.clock, Now: qm.now, Voters: qm.voterIDs, Started: qm.state.started, Log: qm.log,
		Ask: func(ctx context.Context, voter int32, req *kmsg.ApiVersionsRequest) (*kmsg.ApiVersionsResponse, error) {
			return peer.Ask[*kmsg.ApiVersionsResponse](ctx, qm.clockPeers.To(voter), req)
		},
	})
}
