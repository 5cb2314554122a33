// SPDX-License-Identifier: Apache-2.0

package iceberg

import (
	"testing"
	"time"

	"gregor/internal/service/connect/tablesink"
	"gregor/internal/testing/assert"
)

func minute(n int) time.Time { return time.Unix(1e9, 0).Add(time.Duration(n) * time.Minute) }

func TestBacklog(t *testing.T) {
	const day = 24 * 60
	type result = tablesink.Backlog
	for _, c := range []struct {
		name   string
		events func(*backlog)
		now    int
		want   result
	}{
		{"the brokers are silent", func(b *backlog) { b.observe(0, minute(0)) }, 2, result{State: tablesink.Unknown}},
		{"an old timestamp is not late", func(b *backlog) { b.read(minute(-day), minute(0), minute(0)) }, 1,
			result{State: tablesink.Pending, Oldest: minute(-day)}},
		{"a future timestamp hides nothing", func(b *backlog) { b.read(minute(day), minute(day), minute(0)) }, 6,
			result{State: tablesink.Late, Oldest: minute(0)}},
		{"no timestamp", func(b *backlog) { b.read(time.Time{}, time.Time{}, minute(0)) }, 1,
			result{State: tablesink.Pending, Oldest: minute(0)}},
		{"commits that do not catch up", func(b *backlog) {
			for n := range 2 * maxSamples {
				b.observe(int64(1000+n), minute(n))
				b.read(minute(n-day), minute(n-day), minute(n))
				b.advance(int64(n))
				b.uncommitted = waitingRecord{}
			}
		}, 2 * maxSamples, result{State: tablesink.Late, Oldest: minute(2*maxSamples - 1 - day)}},
		{"a record after a quiet day", func(b *backlog) {
			b.lastTime, b.lastRead = minute(-day), minute(-day)
			b.observe(1, minute(0))
		}, 1, result{State: tablesink.Pending, Oldest: minute(0)}},
	} {
		var b backlog
		c.events(&b)
		assert.Equal(t, c.name, b.judge(minute(c.now), time.Minute, 0), c.want)
	}
}

func TestCaughtUpIsNeverLaterThanAnUnreadRecord(t *testing.T) {
	var b backlog
	for n := range 2 * maxSamples {
		b.observe(int64(n+1), minute(n))
	}
	for next := range 2 * maxSamples {
		b.advance(int64(next))
		if !b.caughtUp.Before(minute(next)) {
			t.Fatalf("at offset %d it has caught up at %v, want a time before %v", next, b.caughtUp, minute(next))
		}
	}
	b.advance(2 * maxSamples)
	assert.Equal(t, "at the end", b.caughtUp, minute(2*maxSamples-1))
}

func TestWorst(t *testing.T) {
	type result = tablesink.Backlog
	complete, unknown := result{State: tablesink.Complete}, result{State: tablesink.Unknown}
	pending, late := result{State: tablesink.Pending, Oldest: minute(0)}, result{State: tablesink.Late, Oldest: minute(1)}
	for _, c := range [][3]result{
		{complete, unknown, unknown}, {unknown, pending, pending}, {complete, late, late},
		{pending, late, {State: tablesink.Late, Oldest: minute(0)}},
	} {
		assert.Equal(t, "in this order", worst(c[0], c[1]), c[2])
		assert.Equal(t, "in the other order", worst(c[1], c[0]), c[2])
	}
}

func TestRecordsBehindAnOpenTransactionAreNotReadToTheEnd(t *testing.T) {
	b := backlog{next: 5}
	for n := range 2 {
		b.observe(5, minute(n))
		b.observeWholeEnd(int64(8+n), minute(n))
	}
	assert.Equal(t, "caught up", b.caughtUp, minute(1))
	assert.Equal(t, "read to the end while the transaction is open", b.readToEnd, time.Time{})

	b.advance(8)
	assert.Equal(t, "read to the end after it", b.readToEnd, minute(0))
}
