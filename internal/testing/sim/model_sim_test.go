// SPDX-License-Identifier: Apache-2.0

//go:build synctests || lint

// Goal: every response is right, for every size of segments, batches and fetches, and every history of a log.
// Method: see package logload. Each seed draws its world, and package logmodel checks the responses.

package sim

import (
	"strconv"
	"testing"
	"testing/synctest"

	"gregor/internal/testing/seeds"
	"gregor/internal/testing/sim/logload"
)

// modelCost is the cost of a seed (seeds.All): SEEDS=100000 runs a thousand worlds.
const modelCost = 100

// TestSimModel is not parallel, because runModel measures the heap.
func TestSimModel(t *testing.T) {
	var fetches, followerFetches, keyPages, keyedWorlds int
	var replicated bool
	for seed := range seeds.All(t, 6, modelCost) {
		t.Run(strconv.FormatUint(seed, 10), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				world := logload.Draw(seed, true)
				counts := runModel(t, world)
				fetches += counts.Fetches
				followerFetches += counts.FollowerFetches
				keyPages += counts.KeyPages
				if world.ReadsByKey {
					keyedWorlds++
				}
				replicated = replicated || world.Replicas > 1
			})
		})
	}

	if keyedWorlds >= 3 && !t.Failed() && keyPages == 0 {
		t.Errorf("%d worlds have read by key, but got only ordinary responses", keyedWorlds)
	}
	// The tap passes over what it cannot parse, so a change of the protocol could end the checks of followers unnoticed.
	if replicated && !t.Failed() && (fetches == 0 || followerFetches == 0) {
		t.Errorf("%d fetches of consumers and %d of followers were checked, want some of each", fetches, followerFetches)
	}
}
