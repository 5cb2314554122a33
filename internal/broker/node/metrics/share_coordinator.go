// SPDX-License-Identifier: Apache-2.0

package metrics

import (
	"iter"
	"math"
	"strconv"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

const (
	shareCoordinatorName = "kafka_server_share_coordinator_metrics_"
	shareCoordinatorBean = "kafka.server:type=share-coordinator-metrics,name="
)

// shareCoordinatorRows describe the series of ShareCoordinator, in the order in which it sends them.
var shareCoordinatorRows = []row{
	{shareCoordinatorName + "write_total", counter, nil, "Committed writes of share partitions' state.", shareCoordinatorBean + "write-total"},
	{shareCoordinatorName + "write_rate", gauge, nil, "The same per second, over the last 30 to 60 s.", shareCoordinatorBean + "write-rate"},
	{shareCoordinatorName + "write_latency_avg", gauge, nil, "Mean milliseconds of those writes.", shareCoordinatorBean + "write-latency-avg"},
	{shareCoordinatorName + "write_latency_max", gauge, nil, "Milliseconds of the slowest of them.", shareCoordinatorBean + "write-latency-max"},
	{shareCoordinatorName + "last_pruned_offset", gauge, []string{"partition"}, "Offset below which a partition of __share_group_state is pruned.", shareCoordinatorBean + "last-pruned-offset"},
}

// ShareCoordinator is the collector for the share coordinators of a node.
type ShareCoordinator struct {
	pruned iter.Seq2[int32, int64]

	mu            sync.Mutex // a leaf: guards what follows
	total         int64
	began         time.Time // the window of current
	current, last stateWrites
}

// stateWrites are the writes in a window of the length lately.
type stateWrites struct{ count, sumMillis, maxMillis float64 }

// NewShareCoordinator makes the collector. pruned yields partitions with their log start offsets.
func NewShareCoordinator(pruned iter.Seq2[int32, int64]) *ShareCoordinator {
	return &ShareCoordinator{pruned: pruned}
}

// Wrote counts a write that ended at now.
func (c *ShareCoordinator) Wrote(now time.Time, took time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.advance(now)
	w, ms := c.current, took.Seconds()*1000
	c.total, c.current = c.total+1, stateWrites{w.count + 1, w.sumMillis + ms, max(w.maxMillis, ms)}
}

func (c *ShareCoordinator) advance(now time.Time) {
	switch age := now.Sub(c.began); {
	case age >= 2*lately:
		c.began, c.current, c.last = now, stateWrites{}, stateWrites{}
	case age >= lately:
		c.began = c.began.Add(lately)
		c.last = c.current
		c.current = stateWrites{}
	}
}

func (c *ShareCoordinator) writes(now time.Time) []float64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.advance(now)
	n := c.current.count + c.last.count
	if n == 0 {
		return []float64{float64(c.total), 0, math.NaN(), math.NaN()}
	}
	seconds := (lately + now.Sub(c.began)).Seconds()
	return []float64{
		float64(c.total), n / seconds, (c.current.sumMillis + c.last.sumMillis) / n, max(c.current.maxMillis, c.last.maxMillis),
	}
}

// Describe implements prometheus.Collector.
func (c *ShareCoordinator) Describe(ch chan<- *prometheus.Desc) {
	for _, r := range shareCoordinatorRows {
		ch <- r.desc()
	}
}

// Collect implements prometheus.Collector.
func (c *ShareCoordinator) Collect(ch chan<- prometheus.Metric) {
	values := c.writes(time.Now())
	for i, v := range values {
		ch <- prometheus.MustNewConstMetric(shareCoordinatorRows[i].desc(), shareCoordinatorRows[i].kind, v)
	}
	desc := shareCoordinatorRows[len(values)].desc()
	for partition, offset := range c.pruned {
		ch <- prometheus.MustNewConstMetric(desc, gauge, float64(offset), strconv.Itoa(int(partition)))
	}
}
