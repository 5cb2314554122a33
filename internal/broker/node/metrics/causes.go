// SPDX-License-Identifier: Apache-2.0

package metrics

import (
	"strconv"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gregor/internal/diagnose"
)

var causeRows = []row{
	{"gregor_cause_active", gauge, []string{"kind", "severity"}, "Causes of problems that this node sees by itself; absent when there is none of a kind. The guide lists the kinds.", ""},
	{"gregor_node_cause_active", gauge, []string{"kind", "severity", "node"}, "Those of the causes that lie at a node, which may be another than this one, with its id.", ""},
	{"gregor_metrics_causes_incomplete", gauge, nil, "1 if causes may be missing, because the node could not read its partitions or disks in time.", ""},
}

// causesTimeout keeps a disk that hangs from blocking the other metrics.
const causesTimeout = time.Second

// causes runs one search at a time. Scrapes share it and its deadline, so none waits for a search that is overdue.
type causes struct {
	find, fallback             func() []diagnose.Cause
	byKind, byNode, incomplete *prometheus.Desc

	mu      sync.Mutex // guards running
	running *causeSearch
}

type causeSearch struct {
	deadline time.Time
	done     chan struct{}
	found    []diagnose.Cause // It is written before done is closed.
}

// NewCauses makes a collector that calls find when Prometheus scrapes. If find hangs it calls fallback, which must not.
func NewCauses(find, fallback func() []diagnose.Cause) prometheus.Collector {
	return &causes{
		find: find, fallback: fallback, byKind: causeRows[0].desc(), byNode: causeRows[1].desc(), incomplete: causeRows[2].desc(),
	}
}

func (c *causes) Describe(ch chan<- *prometheus.Desc) {
	ch <- c.byKind
	ch <- c.byNode
	ch <- c.incomplete
}

func (c *causes) Collect(ch chan<- prometheus.Metric) {
	search := c.search()
	select {
	case <-search.done:
		ch <- prometheus.MustNewConstMetric(c.incomplete, gauge, 0)
		c.send(ch, search.found)
	case <-time.After(time.Until(search.deadline)):
		ch <- prometheus.MustNewConstMetric(c.incomplete, gauge, 1)
		c.send(ch, c.fallback())
	}
}

func (c *causes) send(ch chan<- prometheus.Metric, found []diagnose.Cause) {
	byKind, byNode := map[[2]string]float64{}, map[[3]string]float64{}
	for _, x := range found {
		byKind[[2]string{string(x.Kind), string(x.Severity)}]++
		for _, node := range x.Nodes {
			byNode[[3]string{string(x.Kind), string(x.Severity), strconv.Itoa(int(node))}]++
		}
	}

	for labels, n := range byKind {
		ch <- prometheus.MustNewConstMetric(c.byKind, gauge, n, labels[:]...)
	}
	for labels, n := range byNode {
		ch <- prometheus.MustNewConstMetric(c.byNode, gauge, n, labels[:]...)
	}
}

// search returns the search in progress, or begins one.
func (c *causes) search() *causeSearch {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.running != nil {
		return c.running
	}

	s := &causeSearch{deadline: time.Now().Add(causesTimeout), done: make(chan struct{})}
	c.running = s
	go func() {
		defer close(s.done)
		s.found = c.find()

		c.mu.Lock()
		defer c.mu.Unlock()
		c.running = nil
	}()
	return s
}
