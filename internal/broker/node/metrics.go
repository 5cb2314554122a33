// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"math"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"gregor/internal/broker/api"
	"gregor/internal/broker/node/metrics"
	"gregor/internal/broker/quorum"
)

// newMetrics makes the metrics. They are counted even if they are not served over HTTP.
func (n *Node) newMetrics() {
	n.registry = prometheus.NewRegistry()
	n.metrics = metrics.New()
	n.registry.MustRegister(n.metrics, metrics.NewCauses(n.causes), collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	n.metrics.Observe(n.metricSources())
}

// Kafka's numbers of a broker's states (BrokerState.java).
const (
	stateStarting = 1
	stateRunning  = 3
)

// metricSources return no values of components that may not exist yet until the node is up.
func (n *Node) metricSources() metrics.Sources {
	up := n.up.Load
	return metrics.Sources{
		Node: n.live.Broker().NodeID, Image: n.Image,
		PartitionLimit:   func() int { return n.live.Broker().MetricPartitionLimit },
		ActiveController: n.leadsQuorum,
		State: func() int {
			if up() {
				return stateRunning
			}
			return stateStarting
		},
		Hosted: func(yield func(metrics.Hosted) bool) {
			if up() {
				metrics.Partitions(n.table, yield)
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
		Groups: func(ctx context.Context) []metrics.Group {
			if !up() {
				return nil
			}
			return groupMetrics(n.groupAPI.Progress(ctx))
		},
		Txns: func() metrics.Txns {
			t := metrics.Txns{LoadMax: math.NaN(), LoadAvg: math.NaN()}
			if up() {
				t.Leaderless, t.Unconfirmed = n.markers.Stuck()
				t.LoadMax, t.LoadAvg = n.txnLoads.Measure(time.Now())
			}
			return t
		},
		Quorum: func() metrics.Quorum {
			if !up() {
				return metrics.NoQuorum()
			}
			return metrics.ReadQuorum(n.quorum, n.live.Broker().NodeID, func(v quorum.Voter) bool {
				_, err := n.voterAddr(v)
				return err == nil
			})
		},
		Sessions: func() (sessions, partitions int, evictions int64) {
			if !up() {
				return 0, 0, 0
			}
			s := n.sessions.Stats()
			return s.Sessions, s.Partitions, s.Evictions
		},
		Quotas: n.quotas.metrics, Audit: n.auditBacklog,
		BufferedBytes: func() int64 {
			if !up() {
				return 0
			}
			return n.server.BufferedBytes()
		},
	}
}

// leadsQuorum tells whether this node is up and the active controller.
func (n *Node) leadsQuorum() bool { return n.up.Load() && n.quorum.Status().Leading }

func groupMetrics(groups []api.GroupSummary, offsets []api.CommittedOffset) []metrics.Group {
	out := make([]metrics.Group, len(groups))
	at := make(map[string]int, len(groups))
	for i, g := range groups {
		out[i] = metrics.Group{ID: g.Group, Type: g.Type, State: g.State, Members: g.Members}
		at[g.Group] = i
	}
	for _, o := range offsets {
		if i, ok := at[o.Group]; ok {
			out[i].Offsets = append(out[i].Offsets, metrics.GroupOffset{Topic: o.Topic, Partition: o.Partition, Offset: o.Offset})
		}
	}
	return out
}
