// SPDX-License-Identifier: Apache-2.0

package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage"
)

var volumeRows = []row{
	{"gregor_storage_backlog_bytes", gauge, []string{"dir"}, "Appended bytes of durable topics that wait for the disk.", ""},
	{"gregor_storage_flush_lag_seconds", gauge, []string{"dir"}, "How long the oldest appended bytes of durable logs have waited for the disk, at least. It also shows a stall that clients do not notice.", ""},
	{"gregor_storage_writers_held_seconds_total", counter, []string{"dir"}, "Time in which producers or followers have waited for the backlog to shrink.", ""},
	{"gregor_storage_saturated_bytes_per_second", gauge, []string{"dir"}, "What the volume reads and writes while it is saturated, and otherwise 0.", ""},
	{"gregor_storage_free_bytes", gauge, []string{"dir"}, "Free space of a log directory's file system; it can lag by one scrape. It is 0 while the directory is full, and absent if the directory has failed.", ""},
	{"gregor_storage_capacity_bytes", gauge, []string{"dir"}, "Size of a log directory's file system.", ""},
}

// Volume is the load of one log directory.
type Volume struct {
	Dir string
	storage.Workload
	// SaturatedRate is 0 unless the volume is saturated.
	SaturatedRate int64
	// Space has the Total 0 if it is unknown.
	Space vfs.Usage
}

// NewVolumes makes a collector that never waits for a disk, if volumes does not.
func NewVolumes(volumes func() []Volume) prometheus.Collector {
	return prometheus.CollectorFunc(func(c chan<- prometheus.Metric) {
		for _, v := range volumes() {
			values := []float64{float64(v.Backlog), v.Lag.Seconds(), v.Held.Seconds(), float64(v.SaturatedRate)}
			if v.Space.Total > 0 {
				values = append(values, float64(v.Space.Free), float64(v.Space.Total))
			}
			for i, value := range values {
				c <- prometheus.MustNewConstMetric(volumeRows[i].desc(), volumeRows[i].kind, value, v.Dir)
			}
		}
	})
}
