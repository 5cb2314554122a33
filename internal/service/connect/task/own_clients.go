// SPDX-License-Identifier: Apache-2.0

package task

import (
	"cmp"
	"context"
	"errors"
	"io"
	"log/slog"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/connect"
	"gregor/internal/service/connect/kafkaclient"
)

// This file serves source connectors that have Kafka clients of their own, such as MirrorMaker's.

// baseContext returns what the context of every call to the connector carries.
func (c *configured) baseContext() context.Context {
	access := c.rt.access
	access.OwnSpool = c.ownSpool
	return kafkaclient.WithRuntime(connect.WithAccess(context.Background(), access), ownClients{c})
}

// ownClients implements kafkaclient.Runtime.
type ownClients struct{ *configured }

func (o ownClients) IsDryRun() bool { return o.rt.options.Preview != nil }

func (o ownClients) IsExactlyOnce() bool { return o.exactlyOnce() }

func (o ownClients) RecordLimit() (bytes int, compressed bool) {
	return o.clientConfig(roleProducer, "").recordLimit()
}

func (o ownClients) Log() *slog.Logger {
	return o.secrets.Logger(o.rt.options.Log).With("connector", o.name())
}

func (o ownClients) NewClient(s kafkaclient.Spec, more ...kgo.Opt) (*kgo.Client, error) {
	if err := o.allowClient(s); err != nil {
		return nil, err
	}
	return o.ownClientConfig(s).newClient(more...)
}

// ownClientConfig treats the properties as overrides, so that the worker's credentials never reach other brokers.
// Of the worker's properties it keeps only the address and the login, since its tuning is meant for another cluster.
func (c *configured) ownClientConfig(s kafkaclient.Spec) clientConfig {
	id := s.Properties["client.id"]
	var cc clientConfig
	if s.Destination && !slices.ContainsFunc(slices.Collect(maps.Keys(s.Properties)), decidesIdentity) {
		cc = c.clientLike(s.Role, c.clientConfig(roleProducer, id), id)
	} else {
		alone := *c
		alone.config = maps.Clone(c.config)
		maps.DeleteFunc(alone.config, func(name, _ string) bool { return strings.HasPrefix(name, s.Role+".override.") })
		for name, value := range s.Properties {
			alone.config[s.Role+".override."+name] = value
		}
		cc = alone.clientConfig(s.Role, id)
	}
	cc.role = s.Role
	maps.DeleteFunc(cc.properties, func(name, _ string) bool { return !decidesIdentity(name) })
	maps.Copy(cc.properties, s.Properties)
	delete(cc.properties, "transactional.id")
	delete(cc.properties, "group.id")
	return cc
}

// allowClient applies the rules for overrides, except the override policy: as in Kafka, that governs only
// the clients of the runtime.
func (c *configured) allowClient(s kafkaclient.Spec) error {
	rules := &Runtime{options: c.rt.options, access: c.rt.access, worker: c.rt.worker.With("connector.client.config.override.policy", "All")}
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(s.Properties)) {
		if err := rules.allowOverride(name, strings.TrimSpace(s.Properties[name])); err != nil {
			errs = append(errs, connect.InvalidSetting(cmp.Or(s.Settings[name], name), "%v", err))
		}
	}
	return errors.Join(errs...)
}

// checkOwnClients returns the problems of the first client that has any, since the clients share most properties.
func (c *configured) checkOwnClients() error {
	user, ok := c.newConnector().(kafkaclient.User)
	if !ok {
		return nil
	}
	for _, s := range user.Clients(c.config) {
		if err := c.allowClient(s); err != nil {
			return err
		}
		cc := c.ownClientConfig(s)
		cc.warnings = io.Discard
		if _, err := cc.options(); err != nil {
			return blameProperty(s, err)
		}
	}
	return nil
}

// blameProperty finds the setting for the error of a client's options.
func blameProperty(s kafkaclient.Spec, err error) error {
	for _, name := range slices.Sorted(maps.Keys(s.Settings)) {
		// Style exception: the message is the only place that names the property.
		if strings.Contains(err.Error(), name) {
			return connect.InvalidSetting(s.Settings[name], "%v", err)
		}
	}
	if brokers := s.Settings["bootstrap.servers"]; brokers != "" {
		return &connect.SettingError{Name: brokers, Message: "The client of " + brokers + " cannot be created: " + err.Error()}
	}
	return err
}

// hold keeps acknowledged records for Acked. bytes is the memory of all of them.
func (s *sender) hold(records []connect.Record, bytes int64) {
	if !s.samples() {
		s.originals = append(s.originals, records...)
		s.heldBytes += bytes
		return
	}
	for i := range records {
		if r := &records[i]; r.Receipt != nil {
			s.originals = append(s.originals, connect.Record{Topic: r.Topic, Partition: r.Partition, Offset: r.Offset, Receipt: r.Receipt})
			s.heldBytes += originalOverhead
		}
	}
}

func (s *sender) samples() bool {
	_, ok := s.acknowledger.(kafkaclient.Sampler)
	return ok
}
