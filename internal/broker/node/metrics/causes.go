// SPDX-License-Identifier: Apache-2.0

package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gregor/internal/diagnose"
)

var causeRows = []row{
	{"gregor_cause_active", gauge, []string{"kind", "severity"}, "Causes of problems that this node sees by itself; absent when there is none of a kind. The guide lists the kinds.", ""},
}

// causesTimeout keeps a disk that hangs from blocking the other metrics.
const causesTimeout = 2 * time.Second

type causes struct {
	find    func() []diagnose.Cause
	running chan struct{} // capacity 1: find runs
	desc    *prometheus.Desc
}

// NewCauses makes a collector that calls find when Prometheus scrapes.
func NewCauses(find func() []diagnose.Cause) prometheus.Collector {
	return &causes{find, make(chan struct{}, 1), causeRows[0].desc()}
}

func (c *causes) Describe(ch chan<- *prometheus.Desc) { ch <- c.desc }

func (c *causes) Collect(ch chan<- prometheus.Metric) {
	counts := map[[2]string]float64{}
	for _, x := range c.findInTime() {
		counts[[2]string{string(x.Kind), string(x.Severity)}]++
	}
	for labels, n := range counts {
		ch <- prometheus.MustNewConstMetric(c.desc, gauge, n, labels[:]...)
	}
}

func (c *causes) findInTime() []diagnose.Cause {
	found, timeout := make(chan []diagnose.Cause, 1), time.After(causesTimeout)
	select {
	case c.running <- struct{}{}:
	case <-timeout:
		return nil
	}
	go func() {
		found <- c.find()
		<-c.running
	}()
	select {
	case all := <-found:
		return all
	case <-timeout:
		return nil
	}
}
