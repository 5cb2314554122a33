// SPDX-License-Identifier: Apache-2.0

package console

import (
	"context"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"gregor/internal/service"
)

// readingKeys are the requests that a client can send outside of a plan's apply. A handler that tries
// another gets an error from franz-go, so a forgotten check changes nothing.
var readingKeys = []kmsg.Key{
	kmsg.ApiVersions, kmsg.SASLHandshake, kmsg.SASLAuthenticate, kmsg.Metadata, kmsg.FindCoordinator, kmsg.Fetch, kmsg.ListOffsets,
	kmsg.OffsetForLeaderEpoch, kmsg.OffsetFetch, kmsg.ListGroups, kmsg.DescribeGroups, kmsg.ConsumerGroupDescribe, kmsg.ShareGroupDescribe,
	kmsg.StreamsGroupDescribe, kmsg.DescribeShareGroupOffsets, kmsg.DescribeACLs, kmsg.DescribeConfigs, kmsg.ListConfigResources,
	kmsg.DescribeLogDirs, kmsg.ListPartitionReassignments, kmsg.DescribeClientQuotas, kmsg.DescribeUserSCRAMCredentials, kmsg.DescribeQuorum,
	kmsg.DescribeCluster, kmsg.DescribeProducers, kmsg.DescribeTransactions, kmsg.ListTransactions, kmsg.DescribeTopicPartitions,
}

func readingVersions() *kversion.Versions {
	all, reading := kversion.Stable(), kversion.Stable()
	all.EachMaxKeyVersion(func(key, _ int16) {
		if !slices.Contains(readingKeys, kmsg.Key(key)) {
			reading.SetMaxKeyVersion(key, -1)
		}
	})
	return reading
}

// newClient returns a client of its own for a person, usually c.person. The caller closes it.
func (c *call) newClient(p service.Identity, more ...kgo.Opt) (*kgo.Client, error) {
	options, err := c.env.ClientOptions(p)
	if err != nil {
		return nil, err
	}
	options = slices.Concat(options, []kgo.Opt{kgo.DisableClientMetrics(), kgo.AlwaysRetryEOF(), kgo.MetadataMinAge(100 * time.Millisecond)}, more)
	if !c.applying {
		options = append(options, kgo.MaxVersions(readingVersions()))
	}
	return kgo.NewClient(options...)
}

// client returns a client that acts as the person, for requests. It is shared, and valid during the call.
func (c *call) client() *kgo.Client { return c.clientOf(c.person) }

// admin is client for package kadm.
func (c *call) admin() *kadm.Client { return kadm.NewClient(c.client()) }

// clientOf shares a client only while the same brokers are up: franz-go would first try those that it knows.
func (c *call) clientOf(p service.Identity) *kgo.Client {
	cl, release := c.clients.get(clientKey{p.Key(), c.applying, c.source.Membership()}, func() *kgo.Client {
		cl, err := c.newClient(p)
		if err != nil { // a client whose requests fail with err
			cl, _ = kgo.NewClient(kgo.RequestRetries(0), kgo.Dialer(func(context.Context, string, string) (net.Conn, error) { return nil, err }))
		}
		return cl
	})
	c.releases = append(c.releases, release)
	return cl
}

// clientIdleTime is how long a client stays open after its last use.
const clientIdleTime = 30 * time.Second

// clients are those that calls share. The zero value is empty.
type clients struct {
	mu   sync.Mutex // guards open and the users of its values
	open map[clientKey]*sharedClient
}

type clientKey struct {
	person  service.Key
	changes bool
	brokers string
}

type sharedClient struct {
	*kgo.Client
	users int
	idle  *time.Timer
}

func (all *clients) get(key clientKey, create func() *kgo.Client) (cl *kgo.Client, release func()) {
	all.mu.Lock()
	defer all.mu.Unlock()
	s := all.open[key]
	if s == nil {
		if all.open == nil {
			all.open = map[clientKey]*sharedClient{}
		}
		s = &sharedClient{Client: create(), idle: time.AfterFunc(clientIdleTime, func() { all.closeUnused(key) })}
		all.open[key] = s
	}
	s.users++
	return s.Client, func() {
		all.mu.Lock()
		defer all.mu.Unlock()
		s.users--
		s.idle.Reset(clientIdleTime)
	}
}

func (all *clients) closeUnused(key clientKey) {
	all.mu.Lock()
	s := all.open[key]
	unused := s != nil && s.users == 0
	if unused {
		delete(all.open, key)
	}
	all.mu.Unlock()
	if unused {
		s.Close()
	}
}

func (all *clients) close() {
	all.mu.Lock()
	open := all.open
	all.open = nil
	all.mu.Unlock()
	for _, s := range open {
		s.idle.Stop()
		s.Close()
	}
}
