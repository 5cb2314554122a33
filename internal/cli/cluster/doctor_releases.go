// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/release"
	"gregor/internal/client/observe"
	"gregor/internal/diagnose"
)

// brokerReleases has the N of the release 0.N that each broker runs, or unknownRelease.
type brokerReleases map[int32]int

const unknownRelease = 0

// releaseOfLevel identifies a release by the highest gregor.version that it supports. It serves for the releases before 0.5, which
// report no version, and for a user who may not read the reports.
var releaseOfLevel = map[int16]int{1: 1, 2: 2, 4: 3, 5: 4, 6: 5, 8: 6, 9: 7, 10: 8, 12: 9}

// askReleases takes the highest gregor.version of each broker, which is 0 for a broker that has not responded.
func askReleases(ctx context.Context, cl *kgo.Client, levels map[int32]int16) brokerReleases {
	ctx, cancel := context.WithTimeout(ctx, brokerTimeout)
	defer cancel()

	ids := slices.Collect(maps.Keys(levels))
	reports := make([]diagnose.Broker, len(ids))
	var asking sync.WaitGroup
	for i, id := range ids {
		if releaseOfLevel[levels[id]] == unknownRelease {
			asking.Go(func() { reports[i] = observe.AskBroker(ctx, cl, diagnose.Broker{ID: id}) })
		}
	}
	asking.Wait()

	releases := brokerReleases{}
	for i, id := range ids {
		releases[id] = releaseOf(levels[id], reports[i])
	}
	return releases
}

func releaseOf(level int16, report diagnose.Broker) int {
	if !report.Reporting() {
		return releaseOfLevel[level]
	}

	minor, ok := release.MinorOf(report.Release)
	if !ok {
		return release.Minor() // A program that embeds a broker may report a version of its own.
	}
	return minor
}

// running returns the brokers whose releases match.
func (r brokerReleases) running(matches func(minor int) bool) []int32 {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(r)), func(id int32) bool { return !matches(r[id]) })
}

// upgradePageFindings has a line for each earlier release that a broker runs.
func upgradePageFindings(releases brokerReleases) (list []Finding) {
	for minor := 1; minor < release.Minor(); minor++ {
		var brokers []string
		for _, id := range releases.running(func(running int) bool { return running == minor }) {
			brokers = append(brokers, strconv.Itoa(int(id)))
		}
		if len(brokers) == 0 {
			continue
		}

		do := fmt.Sprintf(`before you upgrade, read docs/reference/upgrade.md from the section "From 0.%d" to its end`, minor)
		if minor < release.OldestPeer {
			do += "; then " + release.UpgradeWays("nodes")
		}
		list = append(list, Finding{
			Check: "upgrade", State: stateWarning, Do: do,
			Found: fmt.Sprintf("release 0.%d runs on broker %s, and this program is 0.%d", minor, firstNames(brokers), release.Minor()),
		})
	}
	return list
}
