// SPDX-License-Identifier: Apache-2.0

package website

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
	for i := range 900 {
		session := fmt.Sprint("session", i/60, "-", i%4/3) // Of 60 views, one session has 45 and another 15.
		replaytest.Add(t, &in, Views, start.Add(time.Duration(i)*time.Second), session, View{fmt.Sprint("/page", i%7)})
	}
	withOutputs := func() *streams.Topology {
		app, pages := Topology()
		pages.ToStream().To("pages")
		return app
	}
	replaytest.Compare(t, withOutputs, in, replaytest.Outputs{"pages": replaytest.LatestValues, Suspects: replaytest.LatestValues})
}
