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
		at := start.Add(time.Duration(i) * 10 * time.Minute)
		replaytest.Add(t, &in, "orders", at, fmt.Sprint("order", i), Amount{100, at})
		at = at.Add(time.Minute)
		replaytest.Add(t, &in, "payments", at, fmt.Sprint("order", i-i%9), Amount{int64(99 + i%4), at})
	}
	replaytest.Compare(t, topology, in, replaytest.Outputs{"shipments": replaytest.EveryRecord, "reminders": replaytest.EveryRecord})
}
