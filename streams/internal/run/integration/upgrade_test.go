// SPDX-License-Identifier: Apache-2.0

package integration_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/testing/await"
	"gregor/streams"
)

func concatenate(a, b string) string { return a + b }

// concatenating writes the concatenation of each key's values. more may add operators, which come first in the topology.
func concatenating(more func(*streams.Topology, *streams.Stream[string, string]), o ...streams.Option) *streams.Topology {
	t := streams.New("app")
	in := streams.From[string, string](t, "in")
	if more != nil {
		more(t, in)
	}
	in.GroupByKey().Reduce("s", concatenate, o...).ToStream().To("out")
	return t
}

func (f *fixture) runUntilCommitted(t *streams.Topology, c streams.Config, records ...string) {
	f.Helper()
	f.send("in", records...)
	in := f.start(t, c)
	f.awaitCommitted("in")
	f.check(in.Close(f.Context()))
}

func TestChangedTopologyKeepsStateAndOffsets(t *testing.T) {
	bothProtocols(t, func(f *fixture, classic bool) {
		added := concatenating(func(_ *streams.Topology, in *streams.Stream[string, string]) { in.Repartition("p").ToTable("last") })
		c := streams.Config{Dir: f.TempDir(), Classic: classic}
		f.send("in", "k=a")
		old := f.start(concatenating(nil), c)
		f.expectValues("out", "a")
		if !classic {
			f.expectError(f.start(added, streams.Config{}).Wait(), "keep its state", "stop all its instances",
				"adds the repartition topic app-p-repartition, adds the changelog app-last-changelog")
		}
		f.check(old.Close(f.Context()))
		f.runUntilCommitted(added, c, "k=b")
		f.awaitLog("adds the changelog app-last-changelog")

		f.send("app-p-repartition", "k=unprocessed")
		f.expectError(f.start(concatenating(nil), c).Wait(), `no longer reads the repartition topic "app-p-repartition"`)
		in := f.start(added, c)
		f.awaitCommitted("app-p-repartition")
		f.check(in.Close(f.Context()))
		f.runUntilCommitted(concatenating(nil), c, "k=c")
		f.expectValues("out", "a", "ab", "abc")
	})
}

func TestJoinOfUnequalTopicsStarts(t *testing.T) {
	f := newFixture(t)
	f.broker.Topic("table", 2)
	topology := streams.New("app")
	table := streams.TableFrom[string, string](topology, "table", "t")
	joined := streams.JoinTable(streams.From[string, string](topology, "in").Repartition("p"), table, concatenate)
	joined.Repartition("q").GroupByKey().Reduce("s", concatenate).ToStream().To("out")
	f.send("table", "k=b")
	in := f.start(topology, streams.Config{})
	f.awaitCommitted("table")
	f.send("in", "k=a")
	f.expectValues("out", "ab")
	if n := in.Status().Rollbacks; n > 0 {
		t.Errorf("%d rollbacks: the broker has created other partitions than the library expected", n)
	}
}

func TestCopiedStateDirectoryGetsANewIdentity(t *testing.T) {
	bothProtocols(t, func(f *fixture, classic bool) {
		c := streams.Config{Dir: f.TempDir(), Classic: classic, ExactlyOnce: true}
		original := f.countWords(c)
		f.awaitTasks(original, "running", 8)
		c.Dir = f.TempDir()
		f.check(os.Mkdir(filepath.Join(c.Dir, "app"), 0o700))
		for _, name := range []string{"process.id", "member.id"} {
			id, err := os.ReadFile(filepath.Join(original.config.Dir, "app", name))
			f.check(err)
			f.check(os.WriteFile(filepath.Join(c.Dir, "app", name), id, 0o600))
		}
		copied := f.countWords(c)

		// Instances that rejoin at the same moment do not see each other, and notice only when a later write is fenced.
		await.True(f, "a new identity", func() bool {
			f.sendWords()
			return strings.Contains(f.log.String(), "its state directory is a copy")
		})
		f.awaitTasks(copied, "running", 4)
		f.sendWords()
		f.expectCounts(true)
	})
}

func TestStoreWithoutChangelogSurvivesARestartButNoReset(t *testing.T) {
	f := newFixture(t)
	c, topology := streams.Config{Dir: t.TempDir()}, concatenating(nil, streams.NoChangelog())
	f.runUntilCommitted(topology, c, "k=a")
	f.runUntilCommitted(topology, c, "k=b")
	ends, err := f.admin.ListEndOffsets(t.Context(), "in")
	f.check(err)
	f.check(f.admin.CommitAllOffsets(t.Context(), "app", ends.Offsets()))
	f.runUntilCommitted(topology, c, "k=c")
	f.expectValues("out", "a", "ab", "c")
	topics, err := f.admin.ListTopics(t.Context())
	f.check(err)
	if got := strings.Join(topics.Names(), " "); got != "in out" {
		t.Errorf("topics %s, want no changelog", got)
	}
}

func TestSettingsOfInternalTopics(t *testing.T) {
	bothProtocols(t, func(f *fixture, classic bool) {
		with := func(name, value string) *streams.Topology {
			return concatenating(nil, streams.Changelog(map[string]string{name: value}))
		}
		_, err := f.tryStart(with("segment.mss", "1"), streams.Config{Classic: classic})
		f.expectError(err, "app-s-changelog", "segment.mss")
		_, err = f.tryStart(concatenating(nil), streams.Config{Classic: classic, ReplicationFactor: 2})
		f.expectError(err, "INVALID_REPLICATION_FACTOR")
		c := streams.Config{Classic: classic, TopicSettings: map[string]string{"segment.ms": "700000", "delete.retention.ms": "800000"}}
		f.runUntilCommitted(with("segment.ms", "900000"), c, "k=a")
		f.start(with("segment.ms", "600000"), c)
		f.awaitLog("setting=segment.ms value=900000 wanted=600000")
		c.TopicSettings = map[string]string{"delete.retention.ms": "1"}
		f.start(concatenating(nil), c)
		f.awaitLog("setting=delete.retention.ms value=800000 wanted=1")
	})
}
