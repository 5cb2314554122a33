// SPDX-License-Identifier: Apache-2.0

package node

import (
	"testing"
	"time"

	"gregor/internal/broker/replica"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/await"
)

func TestFetchesCarryTheHistoryOfALog(t *testing.T) {
	t.Parallel()
	p := newPair(t, 3, inMemory)
	defer p.close()
	p.topic(1, "t", 1, func(*replica.TopicConfig) {})
	leader := p.tables[0].Named("t", 0)
	if err := leader.Log().NoteCompacted(1); err != nil {
		t.Fatal(err)
	}

	b := batch.NewBuilder(batch.None)
	b.Append(time.Now().UnixMilli(), []byte("key"), nil)
	v, _ := b.Bytes()
	if err := p.produce(leader, v); err != nil {
		t.Fatal(err)
	}
	await.True(t, "the follower knows of the compaction", func() bool { return p.tables[1].Named("t", 0).Log().CompactedBelow() == 1 })
}

func TestFetchesCarryCompactionAndCheckedTimestamps(t *testing.T) {
	t.Parallel()
	p := newPair(t, 3, inMemory)
	defer p.close()
	p.topic(1, "t", 1, func(c *replica.TopicConfig) { c.Log.Compact = true })

	await.True(t, "the lowest checkpoint on all replicas", func() bool {
		b := batch.NewBuilder(batch.Snappy)
		b.Append(time.Now().UnixMilli(), []byte("key"), nil)
		v, _ := b.Bytes()
		if err := p.produce(p.tables[0].Named("t", 0), v); err != nil {
			t.Fatal(err)
		}

		agree := true
		for i, table := range p.tables {
			bound := table.Named("t", 0).TombstoneBound(int64(3 - i))
			agree = agree && bound == 1
		}
		return agree
	})
	if !p.tables[1].Named("t", 0).Log().TimesRight(0, 1) {
		t.Error("the follower does not know that its leader has checked the timestamps")
	}
}
