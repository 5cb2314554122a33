//go:build interop

// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/testing/await"
	"gregor/interop/fixture"
)

// startGoWordCount is startWordCount with streamsapp.
func startGoWordCount(t *testing.T, protocol, dir string, topics ...string) *fixture.Program {
	t.Helper()
	return launchWordCount(t, []string{fixture.Cache("go", "streamsapp")}, protocol, dir, topics)
}

// TestStreamsLibrary is TestStreams with package streams in the place of Java's library.
func TestStreamsLibrary(t *testing.T) {
	t.Parallel()
	testStreams(t, startGoWordCount, fixture.Cases([]deployment{{"streams", 3}, {"classic", 1}}, deployment{"streams", 1}))
}

// TestStreamsLibraryOnKafka runs the same application on Apache Kafka, with both group protocols.
// It is killed, and starts again with and without its state directory.
func TestStreamsLibraryOnKafka(t *testing.T) {
	fixture.LongFormOnly(t)
	t.Parallel()
	k := fixture.NewKafka(t, append([]string{
		"transaction.state.log.replication.factor=1", "transaction.state.log.min.isr=1", "transaction.state.log.num.partitions=3",
		"transaction.abort.timed.out.transaction.cleanup.interval.ms=500", "group.initial.rebalance.delay.ms=0",
	}, shortStreamsSessions...)...)
	k.Start(t)
	fixture.SetBootstrap(t, k.Addr)
	for _, protocol := range []string{"streams", "classic"} {
		t.Run(protocol, func(t *testing.T) {
			t.Parallel()
			judgeWordCount(t, startGoWordCount, protocol, nil)
			listed, err := (&kmsg.ListGroupsRequest{TypesFilter: []string{protocol}}).RequestWith(t.Context(), fixture.Connect(t, k.Addr))
			if err != nil || !slices.ContainsFunc(listed.Groups, func(g kmsg.ListGroupsResponseGroup) bool {
				return g.Group == fixture.Name(t, "app") && strings.EqualFold(g.GroupType, protocol)
			}) {
				t.Errorf("the application has no group of the type %s: %+v, %v", protocol, listed, err)
			}
		})
		t.Run(protocol+"-backlog", func(t *testing.T) {
			t.Parallel()
			u := newUpgrade(t, protocol)
			from := u.load()
			first := u.start(u.current, t.TempDir(), slow)
			u.awaitMiddleOfBacklog()
			stop(first)
			u.finish(u.start(u.current, t.TempDir(), fast))
			u.wantLiveResults(from)
		})
	}
}

// newReadyTopic waits for the leaders of a new topic, because Kafka confirms a creation before its brokers know of it.
func newReadyTopic(t *testing.T, more string) string {
	t.Helper()
	topic, admin := fixture.NewTopic(t, more), kadm.NewClient(fixture.Connect(t, fixture.Bootstrap(t)))
	await.True(t, "the leaders of "+topic, func() bool {
		ends, err := admin.ListEndOffsets(t.Context(), topic)
		return err == nil && ends.Error() == nil && len(ends[topic]) == fixture.Partitions
	})
	return topic
}
