// SPDX-License-Identifier: Apache-2.0

package node

import (
	"errors"
	"strings"
	"testing"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta/controller"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
)

const autoJoin = "controller.quorum.auto.join.enable=true"

// replaceThird starts node 3 with an empty disk at a new address, and returns when it is a voter on all nodes. Later starts of other
// nodes get the list of voters that has the old address.
func (v *voters) replaceThird() {
	v.t.Helper()
	outdated := v.list()
	v.kill(2)
	v.disks[2], v.addrs[2] = vfs.NewMem(), freePort(v.t)
	v.start(2)
	v.awaitThirdVoter(v.nodes[2])
	if v.dynamic == "" {
		v.more = append(v.more, "controller.quorum.voters="+outdated)
	}
}

func (v *voters) awaitThirdVoter(want *Node) {
	v.t.Helper()
	v.await("the directory of voter 3", func(n *Node) bool {
		voter, _ := n.quorum.raft.Membership().ByID(3)
		return voter.Directory == want.self.entry.Voter.ID
	})
}

// setAfterElections repeats a change until a leader has committed it, as a client does. A leader resigns if it finds the
// new address of a voter too late to keep its majority.
func (v *voters) setAfterElections(name string) {
	v.t.Helper()
	await.True(v.t, "a leader to commit the change", func() bool {
		err := submitFeature(v.t.Context(), v.leader(), name)
		if err != nil && !errors.Is(err, controller.ErrUnknown) && !errors.Is(err, controller.ErrNotController) {
			v.t.Fatal(err)
		}
		return err == nil
	})
	v.awaitFeature(name)
}

func TestOutdatedListsLeadToAReplacedVoter(t *testing.T) {
	t.Parallel()
	v := newVoters(t, 3, "broker")
	v.more = []string{autoJoin}
	defer v.close()
	v.startAll()
	v.set(v.leader(), "before")
	v.replaceThird()

	v.kill(1)
	v.setAfterElections("the new voter makes up the majority")
	v.start(1)

	// A broker and a voter without its log need the address only if the new voter leads.
	await.True(t, "node 3 leads", func() bool {
		lead := v.leader()
		if lead != v.nodes[2] {
			lead.quorum.handOver(t.Context())
		}
		return lead == v.nodes[2]
	})
	v.kill(3)
	v.start(3)
	v.setAfterElections("the broker finds the leader")

	v.kill(0)
	assert.NoError(t, v.disks[0].RemoveAll("/data/__cluster_metadata-0"))
	v.start(0)
	v.setAfterElections("a lost log is fetched again")
}

func TestAReturningDiskLeavesTheVoteToItsReplacement(t *testing.T) {
	t.Parallel()
	v := newVoters(t, 0, "controller", "controller", "controller")
	v.more = []string{autoJoin}
	defer v.close()
	v.startAll()
	v.await("three controllers", func(n *Node) bool { return n.Image().Controller(3) != nil })
	v.dynamic = strings.Join(v.addrs[:2], ",")
	disk, addr := v.disks[2], v.addrs[2]
	v.replaceThird()

	replacement := v.nodes[2]
	defer replacement.Kill()
	const joined = "this controller votes now"
	await.True(t, "the log of the replacement", func() bool { return strings.Contains(v.log.String(), joined) })
	v.disks[2], v.addrs[2] = disk, addr
	v.start(2)
	await.True(t, "the returning node says why it waits, or takes the vote", func() bool {
		return strings.Contains(v.log.String(), "another process runs as controller 3") || strings.Count(v.log.String(), joined) > 1
	})
	time.Sleep(3 * replacement.live.Broker().Quorum.ElectionTimeout) // Nothing must happen in this time.
	assert.Equal(t, "additions of a voter", strings.Count(v.log.String(), joined), 1)
	assert.Equal(t, "the registered directory", v.nodes[0].Image().Controller(3).Directory, replacement.self.entry.Voter.ID)

	// This is also the way back after a start without the volume.
	replacement.Kill()
	v.awaitThirdVoter(v.nodes[2])
}
