// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"testing"

	"gregor/internal/base/vfs"
)

func TestVersionAfterAMove(t *testing.T) {
	t.Parallel()
	w := begin(t, vfs.NewMem(), 2)
	p, idle := w.topic(1, "t", 1, nil)[0], w.topic(2, "idle", 1, nil)[0]
	w.produce(p, records(t, 0, 2), -1)
	seen, idleSeen := p.TopicVersion().Observe(), idle.TopicVersion().Observe()
	w.move(p, w.other(p))
	moved := p.TopicVersion().Observe()
	if _, err := p.DeleteRecords(1); err != nil {
		t.Fatal(err)
	}
	if last := p.TopicVersion().Observe(); moved == seen || last == moved || idle.TopicVersion().Observe() != idleSeen {
		t.Errorf("the versions are %d, %d and %d; those of an idle topic %d and %d", seen, moved, last, idleSeen, idle.TopicVersion().Observe())
	}
}

func TestVersionOfALeaderWhoseFollowerCatchesUp(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	defer c.close()
	c.topic(1, "t", 1, nil)
	c.link(2, 1, false)
	leader, follower := c.member(1).table.Named("t", 0), c.member(2).table.Named("t", 0)
	if _, err := leader.Append(records(t, 0, 1), -1, AppendOptions{ExpectedEpoch: NoEpoch}); err != nil {
		t.Fatal(err)
	}
	c.eventually("the flush", func() bool { return leader.Log().Flushed() == 1 })
	leaderSeen, followerSeen := leader.TopicVersion().Observe(), follower.TopicVersion().Observe()
	c.link(2, 1, true)
	c.eventually("new versions", func() bool {
		return leader.TopicVersion().Observe() != leaderSeen && follower.TopicVersion().Observe() != followerSeen
	})
}
