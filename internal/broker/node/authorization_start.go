// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"gregor/internal/broker/api"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/quorum/discovery"
	"gregor/internal/config"
)

// rulesRetry is the time between two checks while a node waits for its rules of access control.
const rulesRetry = time.Second

// startAwaitingRules starts awaitRules, and returns the function that ends it.
func (n *Node) startAwaitingRules() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() { n.awaitRules(ctx) })
	return func() {
		cancel()
		wg.Wait()
	}
}

// awaitRules runs until this node has rules of access control from current metadata, or stops. It makes
// the node fail if the controllers deny it the metadata.
func (n *Node) awaitRules(ctx context.Context) {
	for !n.access.current.Load() {
		next := time.After(rulesRetry)
		if !n.live.Broker().IsBroker && n.catchUpRules(ctx) { // a broker does so before it registers
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-next:
		}
		if n.access.current.Load() {
			return
		}
		if err := n.deniedByControllers(ctx); err != nil && ctx.Err() == nil {
			n.fail(err)
			return
		}
	}
}

// catchUpRules tries to load the rules of a controller that is no broker.
func (n *Node) catchUpRules(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, 5*rulesRetry)
	defer cancel()
	if n.controllerClient.CatchUp(ctx) != nil {
		return false
	}
	n.publishing <- struct{}{}
	defer func() { <-n.publishing }()
	n.loadRules()
	return true
}

// loadRules makes the first rules, when the image has caught up. Those of an older image could allow what
// has been denied since. The caller holds publishing.
func (n *Node) loadRules() {
	n.access.apply(n.live.Broker().Security, n.image.Load())
	n.access.current.Store(true)
}

// deniedByControllers returns an error if other controllers answer, and all of them as denyHandshake does.
func (n *Node) deniedByControllers(ctx context.Context) (err error) {
	for _, addr := range n.controllerAddrs() {
		g, answered := n.entry.handshakeWith(ctx, addr)
		switch {
		case !answered:
		case g.Refusal == "" || g.Directory != meta.UUID{}:
			return nil
		default:
			err = fmt.Errorf("%s refuses this node: %s", addr, g.Refusal)
		}
	}
	return err
}

// denyHandshake tells a node without ClusterAction so, and nothing about the cluster. While this node has
// no entries yet, only a voter gets that answer: others may have one, and try again.
func (n *Node) denyHandshake(c *api.Call, body []byte, logged *handshakeFailures) []byte {
	b := n.live.Broker()
	g, err := discovery.Decode(body)
	if err != nil {
		return nil
	}
	why := fmt.Sprintf("it is %.120q at listener %s of node %d, and needs a place in super.users there", c.Principal(), c.Listener(), b.NodeID)
	if _, due := logged.due(failure{c.Listener(), why}, time.Now()); due {
		n.log.Warn("a node is refused", "other", g.Node, "reason", why)
	}
	voter := slices.ContainsFunc(b.QuorumVoters, func(v config.Voter) bool { return v.ID == g.Node })
	if !voter && !n.access.current.Load() {
		return nil
	}
	return discovery.Handshake{Node: b.NodeID, Refusal: why}.Append(nil)
}
