// SPDX-License-Identifier: Apache-2.0

package node

import (
	"github.com/prometheus/client_golang/prometheus"

	"gregor/internal/diagnose/condition"
)

// Conditions returns the partial failures of this node and of the other brokers. It never waits.
func (n *Node) Conditions() []condition.Condition { return nil }

// registerEssential registers collectors that never wait for a disk. They are served even while others do.
func (n *Node) registerEssential(cs ...prometheus.Collector) { n.registry.MustRegister(cs...) }
