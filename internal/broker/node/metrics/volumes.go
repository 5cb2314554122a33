// SPDX-License-Identifier: Apache-2.0

package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"gregor/internal/broker/storage"
)

var volumeRows = []row{
	{"gregor_storage_backlog_bytes", gauge, []string{"dir"}, "Appended bytes of durable logs that wait for the disk.", ""},
	{"gregor_storage_writers_held_seconds_total", counter, []string{"dir"}, "Time in which producers or followers have waited for the backlog to shrink.", ""},
	{"gregor_storage_saturated_bytes_per_second", gauge, []string{"dir"}, "What the volume reads and writes while it is saturated, and otherwise 0.", ""},
}

// Volume is the load of one log directory.
type Volume struct {
	Dir string
	storage.Workload
	// SaturatedRate is 0 unless the volume is saturated.
	SaturatedRate int64
}

// NewVolumes makes a collector that never waits for a disk, if volumes does not.
func NewVolumes(volumes func() []Volume) prometheus.Collector {
	return prometheus.CollectorFunc(func(c chan<- prometheus.Metric) {
		for _, v := range volumes() {
			for i, value := range []float64{float64(v.Backlog), v.Held.Seconds(), float64(v.SaturatedRate)} {
				c <- prometheus.MustNewConstMetric(volumeRows[i].desc(), volumeRows[i].kind, value, v.Dir)
			}
		}
	})
}
