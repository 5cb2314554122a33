// SPDX-License-Identifier: Apache-2.0

package brokertest

import (
	"gregor/broker"
	"gregor/internal/broker/node"
)

// With runs services beside the broker, or beside every broker of a cluster. A service without
// configured listeners gets a free port, and [Broker.URL] returns the service's address.
//
//	b := brokertest.Start(t, brokertest.With(registry.Service()))
func With(s broker.Services) Option { return func(o *options) { o.Services = s } }

// URL returns the URL of the named service, such as "registry". The result is empty if the service
// is not running.
func (b *Broker) URL(service string) string { return b.node.URL(service) }

// Services returns the internal interface through which Connect, the schema registry, the gateway
// and the console use a started broker. The methods of the result may change with any release. Each
// restart creates a new value.
func (b *Broker) Services() *node.Services { return b.node.Runner().Services() }
