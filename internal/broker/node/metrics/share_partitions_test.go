// SPDX-License-Identifier: Apache-2.0

package metrics

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"gregor/internal/broker/replica/delivery"
	"gregor/internal/broker/replica/inflight"
)

func TestSharePartitionSeries(t *testing.T) {
	t.Parallel()
	stats := delivery.Stats{Partitions: []delivery.PartitionStats{
		{Group: "g", Topic: "t", Stats: inflight.Stats{Locked: 1, Available: 2, Archiving: 4}},
		{Group: "\xff", Topic: "t", Stats: inflight.Stats{Full: true}},
	}}
	for limit, records := range map[int]float64{1: 0, 2: 7} {
		registry := prometheus.NewPedanticRegistry()
		registry.MustRegister(NewSharePartitions(func() delivery.Stats { return stats }, func() int { return limit }))
		families, err := registry.Gather()
		sums := map[string]float64{}
		for _, f := range families {
			for _, m := range f.Metric {
				sums[f.GetName()] += m.GetGauge().GetValue()
			}
		}
		if err != nil || sums["gregor_share_partition_records"] != records || sums["gregor_share_partitions_full"] != 1 {
			t.Errorf("limit %d: %v, %v", limit, sums, err)
		}
	}
}
