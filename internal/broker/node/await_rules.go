// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"fmt"
	"sync"
	"time"

	"gregor/internal/broker/meta"
)

// rulesRetry is the time between two checks while a node waits for its rules of access control.
const rulesRetry = time.Second

// startAwaitingRules starts awaitRules, which close ends. load makes the rules from the current image.
func (cp *controlPlane) startAwaitingRules(load func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() { cp.awaitRules(ctx, load) })
	cp.stopAwaitingRules = func() {
		cancel()
		wg.Wait()
	}
}

// awaitRules runs until this node has rules of access control from current metadata, or stops. It makes
// the node fail if the controllers deny it the metadata.
func (cp *controlPlane) awaitRules(ctx context.Context, load func()) {
	for !cp.access.Loaded() {
		next := time.After(rulesRetry)
		// A broker loads its rules before it registers.
		if !cp.live.Broker().IsBroker && cp.catchUpRules(ctx, load) {
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-next:
		}
		if cp.access.Loaded() {
			return
		}
		if err := cp.deniedByControllers(ctx); err != nil && ctx.Err() == nil {
			cp.state.fail(err)
			return
		}
	}
}

// catchUpRules tries to load the rules of a controller that is no broker.
func (cp *controlPlane) catchUpRules(ctx context.Context, load func()) bool {
	ctx, cancel := context.WithTimeout(ctx, 5*rulesRetry)
	defer cancel()
	if cp.client.CatchUp(ctx) != nil {
		return false
	}
	load()
	return true
}

// deniedByControllers returns an error if other controllers answer, and all of them as denyHandshake does.
func (cp *controlPlane) deniedByControllers(ctx context.Context) (err error) {
	for _, addr := range cp.quorum.controllerAddrs() {
		g, answered := cp.entry.HandshakeWith(ctx, addr)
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
