// SPDX-License-Identifier: Apache-2.0

package metrics

import (
	"strconv"

	"github.com/prometheus/client_golang/prometheus"
)

// Coordinator is a partition of an internal topic whose coordinator on this node
// has trouble with its log.
type Coordinator struct {
	Topic     string
	Partition int32
	// Lost counts the places of the log that could not be read and were passed
	// over. Failing: the log cannot be loaded at present.
	Lost    int
	Failing bool
}

// coordinators sends a series for each partition that has trouble, and none where
// all is well.
type coordinators struct {
	read          func() []Coordinator
	lost, failing *prometheus.Desc
}

// NewCoordinators is a collector of what read tells.
func NewCoordinators(read func() []Coordinator) prometheus.Collector {
	return &coordinators{read: read, lost: coordinatorRows[0].desc(), failing: coordinatorRows[1].desc()}
}

// coordinatorRows describe its series, as catalogue does those of Metrics.
var coordinatorRows = []row{
	{"gregor_coordinator_lost_records", gauge, []string{"topic", "partition"}, "Places in the log of a group or transaction coordinator that could not be read when it was loaded, and are passed over.", ""},
	{"gregor_coordinator_load_failing", gauge, []string{"topic", "partition"}, "1 while the log of a group or transaction coordinator cannot be loaded; its clients wait.", ""},
}

func (c *coordinators) Describe(ch chan<- *prometheus.Desc) {
	ch <- c.lost
	ch <- c.failing
}

func (c *coordinators) Collect(ch chan<- prometheus.Metric) {
	for _, x := range c.read() {
		at := strconv.Itoa(int(x.Partition))
		if x.Lost > 0 {
			ch <- prometheus.MustNewConstMetric(c.lost, prometheus.GaugeValue, float64(x.Lost), x.Topic, at)
		}
		if x.Failing {
			ch <- prometheus.MustNewConstMetric(c.failing, prometheus.GaugeValue, 1, x.Topic, at)
		}
	}
}
