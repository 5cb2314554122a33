// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"testing"
	"time"

	"gregor/examples/internal/replaytest"
)

func TestReplayGivesLiveResults(t *testing.T) {
	var in replaytest.Input
	start := time.Now().AddDate(0, -3, 0)
	for i := range 600 {
		replaytest.Add(t, &in, "lines", start.Add(time.Duration(i)*time.Hour), fmt.Sprint(i), sample[i%len(sample):])
	}
	replaytest.Compare(t, topology, in, replaytest.Outputs{"word-counts": replaytest.LatestValues})
}
