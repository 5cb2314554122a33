// SPDX-License-Identifier: Apache-2.0

package metrics

import "github.com/prometheus/client_golang/prometheus"

var safeguardRows = []row{
	{"gregor_storage_kept_logs", gauge, nil, "Logs that the metadata do not assign to this broker, and that it keeps because nothing proves their deletion.", ""},
	{"gregor_storage_kept_bytes", gauge, nil, "Size of these logs.", ""},
	{"gregor_founding_waits", gauge, nil, "1 while this controller refuses all requests, because other nodes have an earlier incarnation of the cluster.", ""},
	{"gregor_founding_other_nodes", gauge, nil, "Nodes of another incarnation of the cluster that this node has lately heard from.", ""},
}

// Safeguards is what a node holds back after a loss of metadata.
type Safeguards struct {
	KeptLogs, KeptBytes int64
	FoundingWaits       bool
	OtherNodes          int64
}

// NewSafeguards makes a collector. read must not wait for a disk.
func NewSafeguards(read func() Safeguards) prometheus.Collector {
	return prometheus.CollectorFunc(func(c chan<- prometheus.Metric) {
		s := read()
		waits := int64(0)
		if s.FoundingWaits {
			waits = 1
		}
		for i, value := range []int64{s.KeptLogs, s.KeptBytes, waits, s.OtherNodes} {
			c <- prometheus.MustNewConstMetric(safeguardRows[i].desc(), safeguardRows[i].kind, float64(value))
		}
	})
}
