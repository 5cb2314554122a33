// SPDX-License-Identifier: Apache-2.0

package metrics

import (
	"cmp"
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"gregor/internal/diagnose/activity"
)

var unfinishedRows = []row{
	{"gregor_retention_held_bytes", gauge, []string{"topic", "consumergroup"}, "Size of the segments that a group of gregor.retention.groups has not finished, in the partitions that this broker leads. It is that of the last retention check.", ""},
}

// NewUnfinished makes a collector with at most limit series, those of the largest sizes. read returns a list that may be changed.
func NewUnfinished(read func() []activity.Unfinished, limit func() int) prometheus.Collector {
	return prometheus.CollectorFunc(func(c chan<- prometheus.Metric) {
		all := read()
		slices.SortStableFunc(all, func(a, b activity.Unfinished) int { return cmp.Compare(b.Bytes, a.Bytes) })
		for _, u := range all[:min(len(all), max(limit(), 0))] {
			// A group id that is not UTF-8 cannot be a label.
			if m, err := prometheus.NewConstMetric(unfinishedRows[0].desc(), gauge, float64(u.Bytes), u.Topic, u.Group); err == nil {
				c <- m
			}
		}
	})
}
