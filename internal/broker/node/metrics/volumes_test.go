// SPDX-License-Identifier: Apache-2.0

package metrics

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"gregor/internal/base/vfs"
	"gregor/internal/testing/assert"
)

func TestUnknownSpaceIsNotReportedAsZero(t *testing.T) {
	registry := prometheus.NewRegistry()
	registry.MustRegister(NewVolumes(func() []Volume {
		return []Volume{{Dir: "/failed"}, {Dir: "/good", Space: vfs.Usage{Total: 100, Free: 30}}}
	}))

	values := map[string][]float64{}
	for _, family := range assert.Must(registry.Gather()) {
		for _, m := range family.GetMetric() {
			values[family.GetName()] = append(values[family.GetName()], m.GetGauge().GetValue())
		}
	}
	assert.Equal(t, "free space", values["gregor_storage_free_bytes"], []float64{30})
	assert.Equal(t, "capacity", values["gregor_storage_capacity_bytes"], []float64{100})
}
