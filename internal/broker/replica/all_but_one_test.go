// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/storage/pace"
	"gregor/internal/testing/assert"
)

// Node 1 leads, and node 2 is the follower whose fetcher would run its own commits. The topic "all" shares that fetcher.
func TestAllButOneCommitsBesideAStalledDiskWithAFullBacklog(t *testing.T) {
	t.Parallel()
	for _, stalled := range []int32{1, 2} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t, 0)
			defer c.close()
			c.journalBytes = 1 << 20
			disks := map[int32]*heldSyncs{}
			for id := int32(1); id <= 3; id++ {
				disks[id] = newHeldSyncs()
				c.start(id, disks[id])
			}
			c.topic(1, "spare", 1, func(x *TopicConfig) { x.MinISR, x.Log.AllButOne = 2, true })
			c.topic(2, "all", 1, func(x *TopicConfig) { x.MinISR = 2 })
			leader := c.member(1)
			for range 20 { // The journal is made, and its commits are quick.
				assert.Must(c.produce(leader, "all", records(t, 0, 1)))
				assert.Must(c.produce(leader, "spare", records(t, 0, 1)))
				time.Sleep(time.Millisecond)
			}

			spare, all := leader.table.Named("spare", 0), leader.table.Named("all", 0)
			expectCommit := func(when string, within time.Duration) {
				began := time.Now()
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				r := assert.Must(spare.Append(records(t, 0, 1), -1, AppendOptions{ExpectedEpoch: NoEpoch, Pacer: Within{ctx}}))
				assert.Equal(t, "whether the append is admitted in time", time.Since(began) <= within, true)
				time.Sleep(within - time.Since(began))
				what := fmt.Sprintf("whether a record is committed %s of node %d", when, stalled)
				assert.Equal(t, what, spare.Committed(r.LastOffset+1, r.LeaderEpoch) == nil, true)
			}
			disks[stalled].hold()
			defer disks[stalled].let()
			expectCommit("as the first of a stall", time.Millisecond)

			c.member(stalled).dir.TryAdmit(2 * pace.LeastBacklog)
			other := assert.Must(all.Append(records(t, 0, 1), -1, AppendOptions{ExpectedEpoch: NoEpoch}))
			time.Sleep(time.Millisecond)
			expectCommit("after it has waited for the backlog", time.Second)
			expectCommit("with a full backlog", time.Millisecond)
			wantCode(t, "the record of the other topic", all.Committed(other.LastOffset+1, other.LeaderEpoch), kerr.RequestTimedOut)
		})
	}
}
