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

// olderWorkers keeps a worker out of a group in which a release before release.OldestPeer runs. A worker of 0.10
// would run a connector of the behaviour 0.12 with the old forms of values; see store.RecordedBehaviour. Only an
// answer counts, because a member that has crashed stays in the group until its session ends.
// The group's goroutine owns it.
type olderWorkers struct {
	// ownURL is that of this worker, and ask is LeaderClient.Release.
	ownURL string
	ask    func(ctx context.Context, url string) string
	// passed has the ids of the members that are not older, or gave no answer at their own URL. They are not asked again, so that
	// a member that cannot be reached does not delay every rebalance.
	passed map[string]bool
}

// check returns an error if a member is older.
func (o *olderWorkers) check(ctx context.Context, g kmsg.DescribeGroupsResponseGroup) error {
	ctx, cancel := context.WithTimeout(ctx, releaseTimeout)
	defer cancel()

	urls, versions := make([]string, len(g.Members)), make([]string, len(g.Members))
	var asking sync.WaitGroup
	for i, m := range g.Members {
		urls[i] = o.urlOf(m)
		if urls[i] != "" && !o.passed[m.MemberID] {
			asking.Go(func() { versions[i] = o.ask(ctx, urls[i]) })
		}
	}
	asking.Wait()

	passed := map[string]bool{}
	for i, m := range g.Members {
		if minor, ok := release.MinorOf(versions[i]); ok && minor < release.OldestPeer {
			return fmt.Errorf("the worker at %s runs Gregor %s, and this worker cannot be in group %s beside it: %s",
				urls[i], versions[i], g.Group, release.UpgradeWays("workers"))
		}
		passed[m.MemberID] = o.passed[m.MemberID] || versions[i] != "" || len(m.ProtocolMetadata) > 0
	}
	o.passed = passed
	return nil
}

// urlOf returns "" for Java's workers. During a rebalance, which the restart of this worker has usually just caused, a
// member has no metadata. Its client id then has its address, and it is taken to use the same scheme as this worker.
func (o *olderWorkers) urlOf(m kmsg.DescribeGroupsResponseGroupMember) string {
	workerID, isGregor := strings.CutPrefix(m.ClientID, clientIDPrefix)
	if !isGregor {
		return ""
	}
	if metadata, err := plan.DecodeMetadata(m.ProtocolMetadata); err == nil && metadata.URL != "" {
		return metadata.URL
	}

	scheme, _, _ := strings.Cut(o.ownURL, "://")
	address, _, _ := strings.Cut(workerID, "/")
	if !strings.Contains(address, ":") {
		return "" // It is a MirrorMaker process without a listener.
	}
	return scheme + "://" + address + "/"
}
