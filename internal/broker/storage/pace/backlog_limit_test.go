// SPDX-License-Identifier: Apache-2.0

package pace

import (
	"testing"
	"time"

	"gregor/internal/testing/assert"
)

func TestBacklogLimitFollowsTheCommits(t *testing.T) {
	t.Parallel()
	const ms, mib = time.Millisecond, 1 << 20
	type commit struct {
		after time.Duration
		bytes int64
		took  time.Duration
	}
	for _, c := range []struct {
		name    string
		latency time.Duration
		commits []commit
		want    int64
	}{
		{name: "no commit yet", want: 4},
		{name: "20 MiB a second", commits: []commit{{0, 20 * mib, 1000 * ms}}, want: 8},
		{name: "1 MiB a second", commits: []commit{{0, mib, 1000 * ms}}, want: 4},
		{name: "a burst that the device has taken at once", commits: []commit{{0, mib / 2, ms}}, want: 8},
		{name: "a quick large commit", commits: []commit{{0, 8 * mib, 10 * ms}}, want: 32},
		{name: "the fastest disk", commits: []commit{{0, 200 * mib, 50 * ms}}, want: 256},
		{name: "a commit that takes no time", commits: []commit{{0, 100, 0}}, want: 8},
		{name: "a commit that the previous one has written", commits: []commit{{0, mib, 500 * ms}, {0, 9 * mib, 0}}, want: 8},
		{name: "the disk has become slow", commits: []commit{{0, 64 * mib, 50 * ms}, {8000 * ms, 100 * mib, 8000 * ms}}, want: 5},
		{name: "a distant disk", latency: 920 * ms, commits: []commit{{0, 5 * mib, 2500 * ms}}, want: 10},
		{name: "it is near again", latency: 920 * ms, commits: []commit{{0, 1, 0}, {2500 * ms, 5 * mib, 2500 * ms}}, want: 4},
	} {
		limit, now := BacklogLimit{Latency: c.latency}, time.Unix(1, 0)
		for _, commit := range c.commits {
			now = now.Add(commit.after)
			limit.Committed(now, commit.bytes, commit.took)
		}
		assert.Equal(t, "the limit in MiB after "+c.name, (limit.Bytes()+mib/2)/mib, c.want)
	}
}

func TestAStallDiffersFromADiskAtItsLimit(t *testing.T) {
	t.Parallel()
	const ms, mib = time.Millisecond, 1 << 20
	for _, c := range []struct {
		name         string
		latency, age time.Duration
		bytes        int64
		want         bool
	}{
		{name: "a small commit that is late", age: 150 * ms, bytes: 1000, want: true},
		{name: "a small commit that has waited for a core", age: 50 * ms, bytes: 1000},
		{name: "a distant disk", latency: 100 * ms, age: 500 * ms, bytes: 1000},
		{name: "a full backlog that takes twice its time", age: 800 * ms, bytes: 8 * mib},
		{name: "a full backlog that does not end", age: 2000 * ms, bytes: 8 * mib, want: true},
	} {
		limit := BacklogLimit{Latency: c.latency}
		limit.Committed(time.Unix(1, 0), 20*mib, time.Second)
		assert.Equal(t, "whether "+c.name+" is a stall", limit.IsStall(c.bytes, c.age), c.want)
	}
}
