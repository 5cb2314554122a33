// SPDX-License-Identifier: Apache-2.0

package metrics

import (
	"io"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"gregor/internal/broker/storage/keyindex"
	"gregor/internal/testing/assert"
)

func TestKeys(t *testing.T) {
	t.Parallel()
	r := prometheus.NewPedanticRegistry()
	r.MustRegister(NewKeys(func() Keys {
		return Keys{Reads: 11, ScannedBytes: 12, Appends: 13, Conflicts: 14, Indexes: []keyindex.Status{
			{State: keyindex.Ready, DiskBytes: 100, Runs: 3, Dropped: 5},
			{State: keyindex.Building, DiskBytes: 20, Runs: 1, Unindexed: 7},
			{State: keyindex.Blocked, Unindexed: 2, Err: io.EOF},
		}}
	}))

	got := map[string]float64{}
	for _, f := range assert.Must(r.Gather()) {
		got[f.GetName()] = f.GetMetric()[0].GetGauge().GetValue() + f.GetMetric()[0].GetCounter().GetValue()
	}
	assert.Equal(t, "series", got, map[string]float64{
		"gregor_key_index_bytes": 120, "gregor_key_index_runs": 4, "gregor_key_index_unindexed_offsets": 9,
		"gregor_key_index_incomplete_replicas": 2, "gregor_key_index_failing_replicas": 1, "gregor_key_index_damaged_runs": 5,
		"gregor_key_reads_total": 11, "gregor_key_read_scanned_bytes_total": 12,
		"gregor_conditional_appends_total": 13, "gregor_conditional_conflicts_total": 14,
	})
}
