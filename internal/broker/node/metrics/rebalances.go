// SPDX-License-Identifier: Apache-2.0

package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// rebalanceRows describe the series of Rebalances.
var rebalanceRows = []row{
	{"gregor_group_rebalances_total", counter, []string{"type", "cause"}, "Rebalances that have ended, by the type of the group and their first cause.", ""},
	{"gregor_group_rebalance_seconds_total", counter, []string{"type", "cause"}, "Seconds that these rebalances took.", ""},
	{"gregor_group_rebalance_moved_partitions_total", counter, []string{"type", "cause"}, "Partitions or tasks that these rebalances gave to a member that did not have them.", ""},
}

// Rebalances counts the rebalances of the groups that this broker coordinates.
type Rebalances struct{ count, seconds, moved *prometheus.CounterVec }

// NewRebalances registers the counters.
func NewRebalances(registry prometheus.Registerer) *Rebalances {
	register := func(r row) *prometheus.CounterVec {
		v := prometheus.NewCounterVec(prometheus.CounterOpts{Name: r.name, Help: r.help}, r.labels)
		registry.MustRegister(v)
		return v
	}
	return &Rebalances{register(rebalanceRows[0]), register(rebalanceRows[1]), register(rebalanceRows[2])}
}

// Ended counts a rebalance.
func (r *Rebalances) Ended(groupType, cause string, took time.Duration, moved int) {
	r.seconds.WithLabelValues(groupType, cause).Add(took.Seconds())
	r.moved.WithLabelValues(groupType, cause).Add(float64(moved))
	r.count.WithLabelValues(groupType, cause).Inc()
}
