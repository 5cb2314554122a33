// SPDX-License-Identifier: Apache-2.0

package metrics

import (
	"iter"
	"strconv"

	"github.com/prometheus/client_golang/prometheus"
)

// Damage is what became of the damage in one partition's log on this broker.
type Damage struct {
	Topic     string
	Partition int32
	Damaged   int   // ranges of offsets that wait for a repair
	Repaired  int   // ranges that were replaced since the start
	Lost      int64 // records that no replica has any more
	Truncated int64 // committed records that the leader lacked, and that are kept aside
}

// damageRows describe its series, as catalogue does those of Metrics.
var damageRows = []row{
	{"gregor_storage_damaged_ranges", gauge, []string{"topic", "partition"}, "Ranges of offsets whose records are damaged here and wait for a repair.", ""},
	{"gregor_storage_repaired_ranges_total", counter, []string{"topic", "partition"}, "Ranges of offsets whose damaged records were replaced since the start.", ""},
	{"gregor_storage_lost_records", gauge, []string{"topic", "partition"}, "Offsets whose records are missing or corrupt on every replica.", ""},
	{"gregor_storage_truncated_records", gauge, []string{"topic", "partition"}, "Offsets of acknowledged records that the leader lacked; this replica keeps them in gregor-truncated until they are removed.", ""},
}

// damage collects it. Only partitions that have any have series.
type damage struct {
	ask   iter.Seq[Damage]
	descs []*prometheus.Desc // of damageRows
}

// NewDamage makes a collector that asks when Prometheus scrapes.
func NewDamage(ask iter.Seq[Damage]) prometheus.Collector {
	d := &damage{ask: ask}
	for _, r := range damageRows {
		d.descs = append(d.descs, r.desc())
	}
	return d
}

func (d *damage) Describe(c chan<- *prometheus.Desc) {
	for _, x := range d.descs {
		c <- x
	}
}

func (d *damage) Collect(c chan<- prometheus.Metric) {
	for x := range d.ask {
		for i, v := range []float64{float64(x.Damaged), float64(x.Repaired), float64(x.Lost), float64(x.Truncated)} {
			c <- prometheus.MustNewConstMetric(d.descs[i], damageRows[i].kind, v, x.Topic, strconv.Itoa(int(x.Partition)))
		}
	}
}
