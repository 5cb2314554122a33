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

// RefuseOlder returns an error if a node of the cluster runs at one of the addresses, and does not
// support a level of gregor.version. Only an answer counts: the metadata of a stopped cluster also
// describes nodes that have been upgraded since.
func (c *Connector) RefuseOlder(ctx context.Context, cluster string, level int16, addresses []Address) error {
	older := make([]string, len(addresses))
	var asking sync.WaitGroup
	for i, a := range addresses {
		asking.Go(func() {
			if c.lacksLevel(ctx, a, level) && !c.isOfAnotherCluster(ctx, a, cluster) {
				older[i] = a.HostPort
			}
		})
	}
	asking.Wait()

	older = slices.DeleteFunc(older, func(addr string) bool { return addr == "" })
	if len(older) == 0 {
		return ctx.Err()
	}
	slices.Sort(older)
	return fmt.Errorf("a release before 0.%d runs at %s, and this node cannot run beside it: %s",
		release.OldestPeer, strings.Join(slices.Compact(older), ", "), release.UpgradeWays("nodes"))
}

// lacksLevel is false for Kafka, which has no gregor.version. It does not log in, because ApiVersions needs no login,
// and a controller may have none for the listeners of brokers.
func (c *Connector) lacksLevel(ctx context.Context, a Address, level int16) bool {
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
	return err == nil && slices.ContainsFunc(resp.SupportedFeatures, func(f kmsg.ApiVersionsResponseSupportedFeature) bool {
		return f.Name == meta.GregorVersion && f.MaxVersion < level
	})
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
