// SPDX-License-Identifier: Apache-2.0

package integration_test

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/testing/await"
	"gregor/streams"
)

// aheadByValue gives a record whose value is a number a time that many minutes ahead.
var aheadByValue = streams.TimeOf(func(v string) time.Time {
	minutes, _ := strconv.Atoi(v)
	return time.Now().Add(time.Duration(minutes) * time.Minute)
})

func bothGuarantees(t *testing.T, test func(f *fixture, c streams.Config)) {
	t.Parallel()
	t.Run("at least once", func(t *testing.T) { test(newFixture(t), streams.Config{}) })
	t.Run("exactly once", func(t *testing.T) { test(newFixture(t), streams.Config{ExactlyOnce: true}) })
}

func (f *fixture) expectLetters(topic string, want ...string) {
	f.Helper()
	var got []string
	f.read(topic, func(r *kgo.Record) bool {
		got = append(got, fmt.Sprintf("%s=%.9s@%s", r.Key, r.Value, r.Headers[len(r.Headers)-1].Value))
		return len(got) < len(want)
	})
	slices.Sort(got)
	if !slices.Equal(got, want) {
		f.Errorf("dead letters %q, want %q", got, want)
	}
}

func TestRefusedResultsObeyThePolicy(t *testing.T) {
	bothGuarantees(t, func(f *fixture, c streams.Config) {
		f.broker.Topic("small", 1, "max.message.bytes=2000")
		f.broker.Topic("dead", 1, "max.message.bytes=2000")
		good := slices.Repeat([]string{strings.Repeat("v", 90)}, 200)
		pairs := []string{"k=999", "k=" + strings.Repeat("x", 3000), "k=888"}
		for _, v := range good {
			pairs = append(pairs, "k="+v)
		}
		f.send("in", pairs...)
		topology := streams.New("app")
		streams.From[string, string](topology, "in", aheadByValue).To("small")
		f.expectError(f.start(topology, c).Wait(), `cannot produce the record at offset 0 of topic "in", partition`,
			`the key "k" for topic "small"`, "INVALID_TIMESTAMP", "Config.DeadLetter")

		var retried atomic.Bool
		c.DeadLetter = "dead"
		c.OnError = func(failure streams.Failure) streams.Verdict {
			if failure.Origin.Offset == 2 && failure.Attempt == 1 && !retried.Swap(true) {
				return streams.Retry
			}
			return streams.DeadLetter
		}
		in := f.start(topology, c)
		f.expectValues("small", good...)
		f.expectLetters("dead", "k=888@2", "k=999@0", "k=@1")
		await.True(f, "the count of dead letters", func() bool {
			return slices.ContainsFunc(in.Status().Tasks, func(t streams.TaskStatus) bool { return t.DeadLetters == 3 })
		})
		if n := in.Status().Rollbacks; n > 0 {
			f.Errorf("%d rollbacks, want none", n)
		}
	})
}

func TestRefusedEntriesObeyThePolicy(t *testing.T) {
	t.Parallel()
	for name, readsSettings := range map[string]bool{"known limits": true, "learned limits": false} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			if !readsSettings {
				f.broker.Fail(kmsg.DescribeConfigs, kerr.TopicAuthorizationFailed, -1)
			}
			topology := streams.New("app")
			streams.From[string, string](topology, "in", aheadByValue).GroupByKey().Reduce("s", func(a, b string) string { return a + b },
				streams.Changelog(map[string]string{"max.message.bytes": "2000"})).ToStream().To("out")
			f.broker.Topic("dead", 1)
			f.send("in", "k=a", "k=999999", "k="+strings.Repeat("x", 3000), "k=b")
			in := f.start(topology, streams.Config{ExactlyOnce: true, DeadLetter: "dead", CacheBytes: -1})
			f.expectValues("out", "a", "ab")
			f.expectLetters("dead", "k=999999@1", "k=xxxxxxxxx@2")
			if n := in.Status().Rollbacks; (n == 0) != readsSettings {
				t.Errorf("%d rollbacks, want some only to learn the limits", n)
			}
		})
	}
}

func minuteCounts(size time.Duration) *streams.Topology {
	t := streams.New("app")
	in := streams.From[string, string](t, "in", aheadByValue)
	last := streams.InWindows(in.GroupByKey(), streams.Tumbling(size).Grace(time.Minute)).Reduce("s", func(_, v string) string { return v })
	last.ToStream().To("out")
	return t
}

func TestRecordFromTheFutureIsNamedAndUndone(t *testing.T) {
	f := newFixture(t)
	f.send("in", "k=first", "k=50", "k=late")
	c := streams.Config{Dir: t.TempDir(), CacheBytes: -1}
	run := func(c streams.Config, size time.Duration) {
		in := f.start(minuteCounts(size), c)
		f.awaitCommitted("in")
		f.check(in.Close(t.Context()))
	}
	run(c, time.Minute)
	f.awaitLog("set Config.MaxTimeAhead")
	f.awaitLog("moved_by_topic=in moved_by_offset=1 moved_by_key=k")
	f.send("in", "k=late again")
	run(c, time.Minute)
	f.awaitLog("moved_by_topic=in moved_by_offset=1\n")

	f.send("in", "k=counted")
	c.MaxTimeAhead = time.Minute
	run(c, time.Minute)
	f.expectValues("out", "first", "50", "counted")
	f.expectError(f.start(minuteCounts(time.Hour), c).Wait(), `store "s" had windows of 1m0s, and now has windows of 1h0m0s`, "new name")
}

func TestMalformedChangelogRecordObeysThePolicy(t *testing.T) {
	f := newFixture(t)
	f.broker.Topic("app-s-changelog", 4)
	f.broker.Topic("dead", 1)
	f.send("app-s-changelog", "k=no window")
	f.expectError(f.start(minuteCounts(time.Minute), streams.Config{}).Wait(), `offset 0 of topic "app-s-changelog"`, `key "k"`)
	f.start(minuteCounts(time.Minute), streams.Config{DeadLetter: "dead"})
	f.expectLetters("dead", "k=no window@0")
}
