// SPDX-License-Identifier: Apache-2.0

package node

import (
	"math"
	"time"

	"github.com/prometheus/client_golang/prometheus/collectors"

	"gregor/internal/broker/node/metrics"
	"gregor/internal/broker/node/report"
	"gregor/internal/diagnose"
)

// registerMetrics registers the node's metrics. They are counted even if they are not served over HTTP.
func (n *Node) registerMetrics() {
	n.registry.MustRegister(n.metrics, metrics.NewLinks(n.replicas.links), metrics.NewTails(n.dirs.Tails()))
	n.registry.MustRegister(metrics.NewMemory(report.Memory))
	n.registerEssential(metrics.NewCauses(n.causes, n.conditionCauses), metrics.NewVolumes(n.volumes))
	n.registerEssential(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	n.metrics.Observe(n.metricSources())
}

func (n *Node) causes() []diagnose.Cause {
	if !n.state.up.Load() {
		return nil
	}
	return n.health.reporter.Causes()
}

func (n *Node) conditionCauses() []diagnose.Cause {
	if !n.state.up.Load() {
		return nil
	}
	return n.health.reporter.ConditionCauses()
}

// Kafka's numbers of a broker's states (BrokerState.java).
const (
	stateStarting = 1
	stateRunning  = 3
)

// metricSources return no values of components that may not exist yet until the node is up.
func (n *Node) metricSources() metrics.Sources {
	up := n.state.up.Load

	return metrics.Sources{
		Node: n.live.Broker().NodeID, Image: n.Image,
		PartitionLimit:   func() int { return n.live.Broker().MetricPartitionLimit },
		ActiveController: n.quorum.leads,
		State: func() int {
			if up() {
				return stateRunning
			}
			return stateStarting
		},
		Hosted: func(yield func(metrics.Hosted) bool) {
			if up() {
				metrics.Partitions(n.replicas.table, yield)
			}
		},
		Cordoned: func() map[string]bool {
			dirs := map[string]bool{}
			if up() {
				for _, d := range n.dirs.Hosting() {
					dirs[d.Path()] = n.dirs.IsCordoned(d)
				}
			}
			return dirs
		},
		Groups: func() metrics.Groups {
			if !up() {
				return metrics.Groups{}
			}
			return n.health.reporter.GroupMetrics()
		},
		Txns: func() metrics.Txns {
			t := metrics.Txns{LoadMax: math.NaN(), LoadAvg: math.NaN()}
			if up() {
				t.Leaderless, t.Unconfirmed = n.coordination.markers.Stuck()
				t.LoadMax, t.LoadAvg = n.coordination.txnLoads.Measure(time.Now())
			}
			return t
		},
		Quorum: func() metrics.Quorum {
			if n.health.monitor.State().MetadataHangs { // The quorum's loop would not answer.
				return metrics.NoQuorum()
			}
			return n.quorum.measure()
		},
		Sessions: func() (sessions, partitions int, evictions int64) {
			if !up() {
				return 0, 0, 0
			}
			s := n.server.sessions.Stats()
			return s.Sessions, s.Partitions, s.Evictions
		},
		Quotas: n.quotas.Metrics, Audit: n.auditBacklog,
		BufferedBytes: func() int64 {
			if !up() {
				return 0
			}
			return n.server.wire.BufferedBytes()
		},
	}
}

// auditBacklog implements metrics.Sources.Audit.
func (n *Node) auditBacklog() (waiting, dropped int64) {
	if !n.state.up.Load() || n.audit.Log() == nil {
		return 0, 0
	}
	return n.audit.Log().Backlog()
}
