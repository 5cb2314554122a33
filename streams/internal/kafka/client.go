// SPDX-License-Identifier: Apache-2.0

// Package kafka sends an application's requests to the brokers, and decides
// which errors call for another attempt.
package kafka

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"gregor/internal/client/bootstrap"
	"gregor/internal/client/produce"
)

const connectTimeout = 15 * time.Second

// creating serializes kgo.NewClient, which writes to the codecs of an option that clients share.
var creating sync.Mutex

// Cluster says how to reach the brokers, and what they support.
type Cluster struct {
	App     string
	Brokers []string
	Options []kgo.Opt
	Timeout time.Duration // for all attempts at a request
	Log     *slog.Logger

	// Set by Probe.
	StreamsGroups  bool
	TaskOffsets    bool // heartbeats may contain them
	TransactionsV2 bool // KIP-890
	LogsIn         bool // by SASL or with a client certificate
}

// Client is a set of connections. It is safe for concurrent use.
type Client struct {
	Cluster
	kgo *kgo.Client
}

// Client returns a new client.
func (c Cluster) Client() (*Client, error) { return c.client(nil, nil) }

func (c Cluster) client(defaults, required []kgo.Opt) (*Client, error) {
	seeds, err := bootstrap.Seeds(c.Brokers...)
	if err != nil {
		return nil, fmt.Errorf("invalid Config.Brokers or Config.Kafka: %w", err)
	}

	// The versions are limited to those that name topics and a single group.
	versions := produce.LimitVersions(c.TransactionsV2)
	versions.SetMaxKeyVersion(kmsg.OffsetCommit.Int16(), 9)
	versions.SetMaxKeyVersion(kmsg.OffsetFetch.Int16(), 7)
	versions.SetMaxKeyVersion(kmsg.StreamsGroupHeartbeat.Int16(), 1)
	versions.SetMaxKeyVersion(kmsg.StreamsGroupTopologyDescriptionUpdate.Int16(), 0)
	versions.SetMaxKeyVersion(kmsg.StreamsGroupDescribe.Int16(), 0)
	creating.Lock()
	defer creating.Unlock()
	cl, err := kgo.NewClient(slices.Concat(
		[]kgo.Opt{
			kgo.SeedBrokers(seeds...), kgo.ClientID(c.App), kgo.DisableClientMetrics(),
			kgo.MetadataMinAge(250 * time.Millisecond), kgo.RetryBackoffFn(backoff), kgo.RetryTimeout(2 * time.Second),
		},
		defaults, c.Options, required, []kgo.Opt{kgo.MaxVersions(versions)})...)
	if err != nil {
		return nil, fmt.Errorf("invalid Config.Brokers or Config.Kafka: %w", err)
	}
	return &Client{c, cl}, nil
}

// Close ends all requests.
func (c *Client) Close() { c.kgo.Close() }

// Probe finds out what the brokers support.
func (c *Cluster) Probe(ctx context.Context) error {
	var watch tlsWatch
	cl, err := c.client(nil, []kgo.Opt{kgo.WithHooks(&watch)})
	if err != nil {
		return err
	}
	defer cl.Close()
	cl.Timeout = min(c.Timeout, connectTimeout)
	return cl.Retry(ctx, "connect to "+strings.Join(c.Brokers, ","), func(ctx context.Context) error {
		req := kmsg.NewPtrApiVersionsRequest()
		req.ClientSoftwareName, req.ClientSoftwareVersion = "gregor-streams", "1"
		resp, err := req.RequestWith(ctx, cl.kgo)
		if err != nil {
			return err
		}
		levels := map[string]int16{}
		for _, f := range resp.FinalizedFeatures {
			levels[f.Name] = f.MaxVersionLevel
		}
		version, ok := kversion.FromApiVersionsResponse(resp).LookupMaxKeyVersion(kmsg.StreamsGroupHeartbeat.Int16())
		c.StreamsGroups = ok && levels["streams.version"] >= 1
		c.TaskOffsets = version >= 1
		c.TransactionsV2 = produce.SupportsTransactionsV2(resp)
		c.LogsIn = logsIn(cl.kgo, watch.isUsed.Load())
		return kerr.ErrorForCode(resp.ErrorCode)
	})
}
