// SPDX-License-Identifier: Apache-2.0

package integration_test

import (
	"testing"

	"gregor/internal/client"
	"gregor/internal/client/streamsapp"
	"gregor/internal/testing/await"
	"gregor/streams"
)

// kafka-streams-application-reset deletes all internal topics, and rewinds only the input topics that it is given.
func TestStartsAfterAResetOfSomeInputs(t *testing.T) {
	f := newFixture(t)
	f.broker.Topic("one", 1)
	f.broker.Topic("other", 1)
	topology := streams.New("app")
	in := streams.FromTopics[string, string](topology, []string{"one", "other"})
	in.GroupByKey().Reduce("s", concatenate).ToStream().Repartition("p").ToTable("last").ToStream().To("out")
	c := streams.Config{Dir: t.TempDir()}
	f.send("other", "k=a")
	before := f.start(topology, c)
	f.expectValues("out", "a")
	f.send("one", "k=b")
	f.expectValues("out", "a", "ab")
	f.check(before.Close(t.Context()))

	internal := []string{"app-s-changelog", "app-p-repartition", "app-last-changelog"}
	f.check(streamsapp.Rewind(t.Context(), f.admin, "app", map[client.TopicPartition]int64{{Topic: "one"}: 0}, internal))
	after := f.start(topology, c)
	await.True(f, "the first commit", func() bool {
		if after.Status().State == "stopped" {
			t.Fatal(after.Wait())
		}
		return after.Status().Commits > 0
	})
	f.expectValues("out", "a", "ab", "b")
}
