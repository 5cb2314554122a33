// SPDX-License-Identifier: Apache-2.0

package health

import (
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
)

// gatherPatience is how long a scrape waits for all metrics while a disk is unresponsive.
const gatherPatience = 2 * time.Second

// Gatherer answers scrapes even if a collector waits for a disk: it then returns the essential metrics alone.
type Gatherer struct {
	All, Essential prometheus.Gatherer
	Unresponsive   func() bool

	// abandoned counts the calls of All that were given up and have not returned. No more begin during that stall.
	abandoned atomic.Int32
}

type gathered struct {
	families []*dto.MetricFamily
	err      error
}

// Gather implements prometheus.Gatherer.
func (g *Gatherer) Gather() ([]*dto.MetricFamily, error) {
	if g.abandoned.Load() > 0 && g.Unresponsive() {
		return g.Essential.Gather()
	}

	result, givenUp := make(chan gathered), make(chan struct{})
	go func() {
		families, err := g.All.Gather()
		select {
		case result <- gathered{families, err}:
		case <-givenUp:
			g.abandoned.Add(-1)
		}
	}()

	for patience := gatherPatience; ; patience = tick {
		select {
		case r := <-result:
			return r.families, r.err
		case <-time.After(patience):
		}
		if g.Unresponsive() {
			g.abandoned.Add(1)
			close(givenUp)
			return g.Essential.Gather()
		}
	}
}
