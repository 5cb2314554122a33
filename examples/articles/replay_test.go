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
	for i := range 1200 {
		at := start.Add(time.Duration(i) * time.Hour)
		if i%50 == 0 {
			replaytest.Add(t, &in, "interests", at.Add(-time.Minute), fmt.Sprint("tag", i/50%7), Interest{fmt.Sprint("reader", i/50%11)})
		}
		story := i / 3 // Three feeds bring each story.
		a := Article{
			Link: fmt.Sprint("https://news.example/", story), Title: fmt.Sprint("Copy ", i), Tags: []string{fmt.Sprint("tag", story%7)},
		}
		replaytest.Add(t, &in, "articles", at, fmt.Sprint("feed", i%10), a)
	}
	outputs := replaytest.Outputs{"articles-unique": replaytest.EveryRecord, "recommendations": replaytest.LatestValues}
	replaytest.Compare(t, topology, in, outputs)
}
