// SPDX-License-Identifier: Apache-2.0

package brokertest

import (
	"context"
	"strings"

	"gregor/broker"
	"gregor/internal/broker/node"
	"gregor/internal/broker/node/attached"
	"gregor/internal/config"
	"gregor/internal/testing/freeport"
)

// With runs services beside the broker, or beside every broker of a cluster. A service without
// configured listeners gets a free port, and [Broker.URL] returns the service's address.
//
//	b := brokertest.Start(t, brokertest.With(registry.Service()))
func With(s broker.Services) Option { return func(o *options) { o.services = s } }

// URL returns the URL of the named service, such as "registry". The result is empty if the service
// is not running.
func (b *Broker) URL(service string) string { return attached.URL(b.services, service) }

// loadSettings gives a free port to each service that is enabled and has no listeners, so that tests can run side by side.
func (b *Broker) loadSettings(linked broker.Services, overrides []string) (*config.Settings, error) {
	s, err := config.Load(config.Options{SingleNode: true, Overrides: overrides})
	if err != nil || len(linked.Names()) == 0 {
		return s, err
	}

	for _, name := range linked.Names() {
		settings := s.Service(name)
		if !strings.EqualFold(settings["enable"], "true") || settings["listeners"] != "" {
			continue
		}
		if b.serviceAddrs[name] == "" {
			if b.serviceAddrs[name], err = freeport.Addr(); err != nil {
				return nil, err
			}
		}
		overrides = append(overrides, name+".listeners=http://"+b.serviceAddrs[name])
	}
	return config.Load(config.Options{SingleNode: true, Overrides: overrides})
}

// abortServices ends the services without time for work in progress, as the end of their process would.
func (b *Broker) abortServices() {
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	_ = b.services.Stop(ended) // They report that they had no time.
}

// Services returns the internal interface through which Connect, the schema registry, the gateway
// and the console use a started broker. The methods of the result may change with any release. Each
// restart creates a new value.
func (b *Broker) Services() *node.Services { return b.node.Services() }
