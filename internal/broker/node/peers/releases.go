// SPDX-License-Identifier: Apache-2.0

package peers

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/release"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/quorum/discovery"
	"gregor/internal/protocol/extension"
	"gregor/internal/protocol/wire/peer"
)

// releaseTimeout is how long a start waits for a node that neither answers nor refuses the connection.
const releaseTimeout = 2 * time.Second

// Address is a listener of another node.
type Address struct{ Listener, HostPort string }

// standing is what a node's answer says about meta.BaseLevel.
type standing int

const (
	// undecided is a node that does not answer, is Kafka or of another cluster, or waits for its controller to raise the level.
	undecided standing = iota
	// runsBelow is an earlier release that does not know the level to be in force.
	runsBelow
	// hasReached is a node that knows the level to be in force.
	hasReached
)

// RefuseOlder returns an error if an earlier release runs the cluster below meta.BaseLevel at one of the addresses. Only an answer
// counts: the metadata of a stopped cluster also describes nodes that have been upgraded since. If any node has reached the level,
// the others only lag behind.
func (c *Connector) RefuseOlder(ctx context.Context, cluster string, addresses []Address) error {
	standings := make([]standing, len(addresses))
	var asking sync.WaitGroup
	for i, a := range addresses {
		asking.Go(func() {
			if s := standingOf(c.askVersions(ctx, a)); s != undecided && !c.isOfAnotherCluster(ctx, a, cluster) {
				standings[i] = s
			}
		})
	}
	asking.Wait()

	var older []string
	for i, s := range standings {
		if s == runsBelow {
			older = append(older, addresses[i].HostPort)
		}
	}
	if len(older) == 0 || slices.Contains(standings, hasReached) {
		return ctx.Err()
	}
	slices.Sort(older)
	return fmt.Errorf("an earlier release runs at %s below %s=%d, which this release needs: %s",
		strings.Join(slices.Compact(older), ", "), meta.GregorVersion, meta.BaseLevel, meta.WaysToBaseLevel())
}

// standingOf takes nil for a node that has not answered.
func standingOf(resp *kmsg.ApiVersionsResponse) standing {
	if resp == nil {
		return undecided
	}
	for _, f := range resp.FinalizedFeatures {
		if f.Name == meta.GregorVersion && f.MaxVersionLevel >= meta.BaseLevel {
			return hasReached
		}
	}
	for _, f := range resp.SupportedFeatures {
		if f.Name == meta.GregorVersion && f.MinVersion < meta.BaseLevel {
			return runsBelow
		}
	}
	return undecided
}

// askVersions returns nil if there is no answer. It does not log in, because ApiVersions needs no login,
// and a controller may have none for the listeners of brokers.
func (c *Connector) askVersions(ctx context.Context, a Address) *kmsg.ApiVersionsResponse {
	cfg := c.peerConfigFor(a.Listener)
	cfg.Timeout = releaseTimeout
	cfg.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
		nc, err := c.Dialer(a.Listener)(ctx, addr)
		if session, ok := nc.(peer.Session); ok {
			return session.Inner(), err
		}
		return nc, err
	}
	p := peer.New(cfg, func() (string, error) { return a.HostPort, nil })
	defer p.Close()

	req := &kmsg.ApiVersionsRequest{Version: 3, ClientSoftwareName: "gregor", ClientSoftwareVersion: release.Version}
	resp, err := peer.Ask[*kmsg.ApiVersionsResponse](ctx, p, req)
	if err != nil {
		return nil
	}
	return resp
}

// isOfAnotherCluster tells whether another cluster has taken over an address that the metadata still has.
func (c *Connector) isOfAnotherCluster(ctx context.Context, a Address, cluster string) bool {
	cfg := c.peerConfigFor(a.Listener)
	cfg.Timeout = releaseTimeout
	p := peer.New(cfg, func() (string, error) { return a.HostPort, nil })
	defer p.Close()

	own := discovery.Handshake{Node: c.cfg.Live.Broker().NodeID, Cluster: cluster, Bootstrapped: true}
	answer, err := p.Do(ctx, peer.Request{Key: extension.KeyHandshake, Flexible: true, Body: own.Append(nil)})
	if err != nil {
		return false
	}
	defer answer.Release()

	reached, err := discovery.Decode(answer.Body)
	return err == nil && reached.Cluster != "" && reached.Cluster != cluster
}
