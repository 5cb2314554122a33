// SPDX-License-Identifier: Apache-2.0

package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"gregor/internal/broker/storage"
)

var tailRows = []row{
	{"gregor_storage_tails", gauge, nil, "Partitions that keep their newest records in memory.", ""},
	{"gregor_storage_tail_bytes", gauge, nil, "Memory that they and their readers use, of at most gregor.tail.bytes.", ""},
	{"gregor_storage_tail_direct_bytes_total", counter, nil, "Bytes of segments that were written past the page cache.", ""},
}

// NewTails makes a collector that never waits for a disk.
func NewTails(pool *storage.TailPool) prometheus.Collector {
	return prometheus.CollectorFunc(func(c chan<- prometheus.Metric) {
		usage := pool.Usage()
		for i, value := range []int64{int64(usage.Tails), usage.Bytes, usage.DirectBytes} {
			c <- prometheus.MustNewConstMetric(tailRows[i].desc(), tailRows[i].kind, float64(value))
		}
	})
}
