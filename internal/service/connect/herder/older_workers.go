// SPDX-License-Identifier: Apache-2.0

package herder

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/release"
	"gregor/internal/service/connect/plan"
)

// releaseTimeout is how long a worker waits for a member that neither answers nor refuses the connection.
const releaseTimeout = 2 * time.Second

// olderWorkers keeps a worker out of a group in which a release before release.OldestPeer runs. Only an
// answer counts, because a member that has crashed stays in the group until its session ends.
// The group's goroutine owns it.
type olderWorkers struct {
	// passed has the ids of the members that were asked and are not known to be older. Each is asked only once, so that
	// a member that cannot be reached does not delay every rebalance.
	passed map[string]bool
}

// check returns an error if a member is older. ask is LeaderClient.Release.
func (o *olderWorkers) check(ctx context.Context, g kmsg.DescribeGroupsResponseGroup, ask func(context.Context, string) string) error {
	ctx, cancel := context.WithTimeout(ctx, releaseTimeout)
	defer cancel()

	urls, versions := make([]string, len(g.Members)), make([]string, len(g.Members))
	var asking sync.WaitGroup
	for i, m := range g.Members {
		metadata, err := plan.DecodeMetadata(m.ProtocolMetadata) // It is empty during a rebalance.
		if err == nil && strings.HasPrefix(m.ClientID, clientIDPrefix) && !o.passed[m.MemberID] {
			urls[i] = metadata.URL
			asking.Go(func() { versions[i] = ask(ctx, urls[i]) })
		}
	}
	asking.Wait()

	passed := map[string]bool{}
	for i, m := range g.Members {
		if minor, ok := release.MinorOf(versions[i]); ok && minor < release.OldestPeer {
			return fmt.Errorf("the worker at %s runs Gregor %s, and this worker cannot be in group %s beside it: %s",
				urls[i], versions[i], g.Group, release.UpgradeWays("workers"))
		}
		passed[m.MemberID] = o.passed[m.MemberID] || urls[i] != ""
	}
	o.passed = passed
	return nil
}
