// SPDX-License-Identifier: Apache-2.0

package brokertest

import "gregor/internal/broker/node"

// Services is broker.Broker.Services of the running broker. A restart recreates it.
func (b *Broker) Services() *node.Services { return b.node.Services() }
