// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"testing"
	"time"

	"gregor/examples/internal/replaytest"
	"gregor/streams"
)

func TestReplayGivesLiveResults(t *testing.T) {
	var in replaytest.Input
	start := time.Now().AddDate(0, -3, 0)
	for i := range 600 {
		at := start.Add(time.Duration(i) * time.Hour)
		replaytest.Add(t, &in, eventsTopic, at, fmt.Sprint("truck", i%23), Event{"arrival", fmt.Sprint("yard", i%5), at})
	}
	withOutputs := func() *streams.Topology {
		app, vehicles, yards := topology("vehicles")
		vehicles.ToStream().To("vehicles")
		yards.ToStream().To("yards")
		return app
	}
	replaytest.Compare(t, withOutputs, in, replaytest.Outputs{"vehicles": replaytest.LatestValues, "yards": replaytest.LatestValues})
}
