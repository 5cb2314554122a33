// SPDX-License-Identifier: Apache-2.0

package task

import (
	"cmp"
	"context"
	"io"
	"log/slog"
	"maps"
	"math"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/connect"
	"gregor/internal/client"
	"gregor/internal/client/bounded"
	"gregor/internal/client/topics"
)

// The roles of clients, which are also the prefixes of their properties.
const (
	roleProducer = "producer"
	roleConsumer = "consumer"
	roleAdmin    = "admin"
)

const tokenEndpoint = "sasl.oauthbearer.token.endpoint.url"

// clientConfig is how one client connects and behaves.
type clientConfig struct {
	rt         *Runtime
	role       string
	properties client.Properties
	foreign    bool // the connector names brokers of its own
	ownBrokers bool // the role or the connector does
	ownTokens  bool // the connector names an OAuth token endpoint of its own
	ownLogin   bool // the role or the connector has credentials of its own
	warnings   io.Writer
	waits      *bounded.Waits // It may be nil.
}

func isSecurityProperty(name string) bool { return hasAnyPrefix(name, "security.", "sasl.", "ssl.") }

// clientConfig layers defaults, the worker's properties, those of the role and the connector's overrides.
//
// Differs from Kafka: producers and consumers inherit the worker's security properties, so that these need
// not be written three times, and no credentials are inherited for brokers or token endpoints that a connector names.
func (c *configured) clientConfig(role, id string) clientConfig {
	overrides, worker := c.config.Prefixed(role+".override."), c.rt.worker
	shared := worker.Prefixed(role + ".")
	brokers := cmp.Or(shared.String("bootstrap.servers"), worker.String("bootstrap.servers"))
	cc := clientConfig{
		rt: c.rt, role: role, properties: c.clientDefaults(role), waits: c.memoryWaits,
		foreign:  overrides.Has("bootstrap.servers") && overrides.String("bootstrap.servers") != brokers,
		warnings: slog.NewLogLogger(c.secrets.Logger(c.rt.options.Log).With("client", id).Handler(), slog.LevelWarn).Writer(),
	}
	cc.ownBrokers = cc.foreign || shared.Has("bootstrap.servers")
	p := cc.properties
	p["client.id"], p["bootstrap.servers"] = id, brokers
	for name, value := range worker {
		if name == "client.rack" || (isSecurityProperty(name) && c.rt.options.Dial == nil && name != "ssl.client.auth") {
			p[name] = value
		}
	}
	maps.Copy(p, shared)
	maps.DeleteFunc(p, func(name, _ string) bool { return cc.foreign && isSecurityProperty(name) })
	cc.ownTokens = overrides.Has(tokenEndpoint) && overrides[tokenEndpoint] != p[tokenEndpoint]
	if cc.ownTokens {
		maps.DeleteFunc(p, func(name, _ string) bool { return hasAnyPrefix(name, "sasl.jaas.", "sasl.oauthbearer.") })
	}
	maps.Copy(p, overrides)
	delete(p, "transactional.id")
	if c.rt.options.OwnerUser != "" {
		c.logInAsOwner(p)
	}
	cc.ownLogin = slices.ContainsFunc(slices.Collect(maps.Keys(p)), isSecurityProperty)
	return cc
}

func (c *configured) clientDefaults(role string) client.Properties {
	switch role {
	case roleProducer:
		return client.Properties{"linger.ms": "1", "max.block.ms": "10000"}
	case roleConsumer:
		return client.Properties{
			"group.id": "connect-" + c.name(), "auto.offset.reset": "earliest",
			"partition.assignment.strategy": "CooperativeStickyAssignor",
			"session.timeout.ms":            "15000", "metadata.max.age.ms": "30000", "fetch.max.wait.ms": "500",
			"isolation.level": "read_committed", // Differs from Kafka, whose sinks write aborted records to their targets.
			"fetch.max.bytes": strconv.FormatInt(min(c.config.Int64(taskMemory)/16, 50<<20), 10),
		}
	}
	return client.Properties{}
}

// withoutRole returns the configuration for a client that only sends requests.
func (cc clientConfig) withoutRole() clientConfig {
	cc.role = roleAdmin
	return cc
}

func (cc clientConfig) options() (opts []kgo.Opt, err error) {
	p := maps.Clone(cc.properties)
	if listeners := cc.rt.options.Listeners; cc.ownLogin && !cc.ownBrokers && len(listeners) > 0 {
		if err := atListener(p, listeners); err != nil {
			return nil, connect.Permanent(err)
		}
	}
	var login []kgo.Opt
	if logins := cc.rt.options.Logins; logins != nil {
		login, err = logins(p)
		if err != nil {
			return nil, connect.Permanent(err)
		}
	}

	protocol := p["security.protocol"]
	delete(p, "security.protocol") // It is applied below, with the dialers.
	switch cc.role {
	case roleProducer:
		delete(p, "buffer.memory") // The task limits what is in flight, so that Produce never blocks.
		opts, err = p.ProducerOptions(cc.warnings, math.MaxInt32)
		// A record has no delivery timeout, so that a source outlasts an outage of the brokers.
		opts = append(opts, kgo.RecordDeliveryTimeout(0), kgo.RecordPartitioner(topics.Partitioner{}),
			kgo.MaxBufferedRecords(math.MaxInt32))
	case roleConsumer:
		p["enable.auto.commit"] = "false"
		opts, _, err = p.ConsumerOptions(cc.warnings)
	default:
		opts, err = p.Options(cc.warnings)
	}
	if err != nil {
		return nil, connect.Permanent(err)
	}
	p["security.protocol"] = protocol
	security, err := p.SecurityOptions(cc.dialers())
	if err != nil {
		return nil, connect.Permanent(err)
	}
	return append(slices.Concat(opts, security, login), kgo.DisableClientMetrics()), nil
}

// dialers applies the worker's rule on link-local addresses to the servers that a connector names.
func (cc clientConfig) dialers() (d client.Dialers) {
	switch {
	case cc.rt.options.Confined, !cc.ownLogin && !cc.ownBrokers:
		d.Brokers = cc.rt.options.Dial
	case cc.foreign:
		d.Brokers = cc.rt.access.DialContext
	}
	if cc.ownTokens {
		d.TokenEndpoint = cc.rt.access.DialContext
	}
	return d
}

// open returns a client that is closed when ctx ends.
func (cc clientConfig) open(ctx context.Context, more ...kgo.Opt) (*kgo.Client, error) {
	cl, err := cc.newClient(more...)
	if err == nil {
		context.AfterFunc(ctx, cl.Close)
	}
	return cl, err
}

func (cc clientConfig) newClient(more ...kgo.Opt) (*kgo.Client, error) {
	opts, err := cc.options()
	if err != nil {
		return nil, err
	}
	if cc.waits != nil {
		opts = append(opts, kgo.WithHooks(cc.waits))
	}
	cl, err := bounded.NewClient(append(opts, more...)...)
	return cl, connect.Permanent(err)
}
