// SPDX-License-Identifier: Apache-2.0

package route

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

	"gregor/internal/client/bounded"
	"gregor/internal/service"
)

// readingKeys are the requests that a client can send outside of a plan's Apply. A handler that tries
// another gets an error from franz-go, so a forgotten check changes nothing.
var readingKeys = []kmsg.Key{
	kmsg.ApiVersions, kmsg.SASLHandshake, kmsg.SASLAuthenticate, kmsg.Metadata, kmsg.FindCoordinator,
	kmsg.Fetch, kmsg.ListOffsets, kmsg.OffsetForLeaderEpoch, kmsg.DescribeTopicPartitions,
	kmsg.OffsetFetch, kmsg.ListGroups, kmsg.DescribeGroups, kmsg.ConsumerGroupDescribe, kmsg.ShareGroupDescribe,
	kmsg.StreamsGroupDescribe, kmsg.DescribeShareGroupOffsets,
	kmsg.DescribeACLs, kmsg.DescribeClientQuotas, kmsg.DescribeUserSCRAMCredentials,
	kmsg.DescribeConfigs, kmsg.ListConfigResources,
	kmsg.DescribeLogDirs, kmsg.ListPartitionReassignments, kmsg.DescribeQuorum, kmsg.DescribeCluster,
	kmsg.DescribeProducers, kmsg.DescribeTransactions, kmsg.ListTransactions,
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

// NewClient returns a client of its own for an identity, usually the caller. It must be closed.
func (c *Call) NewClient(who service.Identity, more ...kgo.Opt) (*kgo.Client, error) {
	options, err := c.Env.ClientOptions(who)
	if err != nil {
		return nil, err
	}
	own := []kgo.Opt{
		kgo.DisableClientMetrics(), kgo.AlwaysRetryEOF(), kgo.MetadataMinAge(100 * time.Millisecond),
		kgo.SoftwareNameAndVersion("gregor-console", "1"), // By this name the brokers know whose refused reads they do not audit.
	}
	options = slices.Concat(options, own, more)
	if !c.applying {
		options = append(options, kgo.MaxVersions(readingVersions()))
	}
	return bounded.NewClient(options...)
}

// Client returns a client that acts as the caller, for requests. It is shared, and valid during the call.
func (c *Call) Client() *kgo.Client { return c.ClientOf(c.Identity) }

// Admin is Client for package kadm.
func (c *Call) Admin() *kadm.Client { return kadm.NewClient(c.Client()) }

// ClientOf is Client for another identity. A client is shared only while the same brokers are up, because
// franz-go would first try those that it knows.
func (c *Call) ClientOf(who service.Identity) *kgo.Client {
	key := clientKey{identity: who.Key(), changes: c.applying, brokers: c.server.source.Membership()}
	cl, release := c.server.clients.get(key, func() *kgo.Client {
		cl, err := c.NewClient(who)
		if err != nil {
			return failingClient(err)
		}
		return cl
	})
	c.Defer(release)
	return cl
}

// failingClient returns a client whose requests fail with err, without a connection.
func failingClient(err error) *kgo.Client {
	dial := func(context.Context, string, string) (net.Conn, error) { return nil, err }
	cl, _ := bounded.NewClient(kgo.RequestRetries(0), kgo.Dialer(dial)) // These options are always valid.
	return cl
}

// clientIdleTime is how long a client stays open after its last use.
const clientIdleTime = 30 * time.Second

// clients are those that calls share. A client is closed only when it has no user, or with the server.
// The zero value is empty.
type clients struct {
	mu   sync.Mutex // guards open and the users of its values
	open map[clientKey]*sharedClient
}

type clientKey struct {
	identity service.Key
	changes  bool
	brokers  string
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
