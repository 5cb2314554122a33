// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/release"
	"gregor/internal/client/observe"
	"gregor/internal/diagnose"
)

// brokerReleases has the N of the release 0.N that each broker runs, or unknownRelease.
type brokerReleases map[int32]int

const unknownRelease = 0

func askReleases(ctx context.Context, cl *kgo.Client, ids []int32) brokerReleases {
	ctx, cancel := context.WithTimeout(ctx, brokerTimeout)
	defer cancel()

	reports := make([]diagnose.Broker, len(ids))
	var asking sync.WaitGroup
	for i, id := range ids {
		asking.Go(func() { reports[i] = observe.AskBroker(ctx, cl, diagnose.Broker{ID: id}) })
	}
	asking.Wait()

	releases := brokerReleases{}
	for i, id := range ids {
		releases[id] = releaseOf(reports[i])
	}
	return releases
}

func releaseOf(report diagnose.Broker) int {
	if !report.Reporting() {
		return unknownRelease
	}

	minor, ok := release.MinorOf(report.Release)
	if !ok {
		return release.Minor() // A program that embeds a broker may report a version of its own.
	}
	return minor
}

// upgradePageFindings has a line for each earlier release that a broker runs.
func upgradePageFindings(releases brokerReleases) (list []Finding) {
	for minor := 1; minor < release.Minor(); minor++ {
		var brokers []string
		for _, id := range slices.Sorted(maps.Keys(releases)) {
			if releases[id] == minor {
				brokers = append(brokers, strconv.Itoa(int(id)))
			}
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
			Found: fmt.Sprintf("release 0.%d runs on broker %s, and this program is 0.%d", minor, strings.Join(brokers, ", "), release.Minor()),
		})
	}
	return list
}
