// SPDX-License-Identifier: Apache-2.0

package crashtest

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/connect/connecttest"
	"gregor/internal/client/topics"
	"gregor/internal/testing/assert"
)

func TestMirror(t *testing.T) {
	var running sync.WaitGroup // They mostly wait, so -parallel need not limit them.
	for name, test := range map[string]func(*testing.T, *flow){
		"copies records as they are":                   mirrorCopiesRecordsAsTheyAre,
		"follows topics and settings":                  mirrorFollowsTopicsAndSettings,
		"translates groups":                            mirrorTranslatesGroups,
		"from the workers cluster to another":          mirrorFromTheWorkersClusterToAnother,
		"from the latest offset":                       mirrorFromTheLatestOffset,
		"dry run changes nothing":                      mirrorDryRunChangesNothing,
		"explains wrong clusters":                      mirrorExplainsWrongClusters,
		"waits for an unreachable source":              mirrorWaitsForAnUnreachableSource,
		"stops at a recreated topic":                   mirrorStopsAtARecreatedTopic,
		"stops at a shorter log":                       mirrorStopsAtAShorterLog,
		"stops at a log that was cut and has grown":    mirrorStopsAtALogThatWasCutAndHasGrown,
		"reports expired records":                      mirrorReportsExpiredRecords,
		"with a secured source":                        mirrorWithASecuredSource,
		"with a secured target":                        mirrorWithASecuredTarget,
		"forgets the syncs of a deleted copy":          mirrorForgetsTheSyncsOfADeletedCopy,
		"clients obey the workers rules":               mirrorClientsObeyTheWorkersRules,
		"goes on beside a topic that it cannot create": mirrorGoesOnBesideAnUncreatedTopic,
		"goes on beside an unreadable topic":           mirrorGoesOnBesideAnUnreadableTopic,
		"goes on beside a changed topic":               mirrorGoesOnBesideAChangedTopic,
		"goes on beside refused records":               mirrorGoesOnBesideRefusedRecords("requested"),
		"goes on beside refused records exactly once":  mirrorGoesOnBesideRefusedRecords("required"),
		"keeps any timestamp":                          mirrorKeepsAnyTimestamp,
		"survives kills":                               mirrorSurvivesKills("requested"),
		"survives kills exactly once":                  mirrorSurvivesKills("required"),
	} {
		running.Go(func() { t.Run(name, func(t *testing.T) { test(t, newFlow(t)) }) })
	}
	running.Wait()
}

func mirrorCopiesRecordsAsTheyAre(t *testing.T, f *flow) {
	f.source.Topic("u", 2)
	at := time.Now().Add(-time.Hour)
	records := []*kgo.Record{
		{Key: []byte("k"), Value: []byte{0xff, 0}, Headers: []kgo.RecordHeader{{Key: "h", Value: []byte{0xfe}}, {Key: "h"}}},
		{Key: []byte{}, Value: nil},
		{Key: nil, Value: []byte{}},
	}
	describe := func(records []*kgo.Record) (text string) {
		for _, r := range records {
			text += fmt.Sprintf("%d %d %#v %#v %#v\n", r.Partition, r.Timestamp.UnixMilli(), r.Key, r.Value, r.Headers)
		}
		return text
	}
	for _, r := range records {
		r.Topic, r.Partition, r.Timestamp = "u", 1, at
	}
	assert.NoError(t, f.source.client.ProduceSync(t.Context(), records...).FirstErr())

	transactional := f.source.connect(kgo.TransactionalID("x"))
	for _, end := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit} {
		assert.NoError(t, transactional.BeginTransaction())
		writeTo(t, transactional, "t", fmt.Sprint("committed:", end))
		assert.NoError(t, transactional.EndTransaction(t.Context(), end))
	}
	f.run(f.config("mirror-source", "tasks.max=2"))
	f.awaitEqual("the copy", describe(records), func() any { return describe(f.Records("A.u")) })
	f.awaitCopy("committed:true")
	f.awaitLog("ACLs are not copied")
}

func mirrorFollowsTopicsAndSettings(t *testing.T, f *flow) {
	f.source.Topic("u", 1, "retention.ms=123456", "gregor.durable=false", "message.timestamp.type=LogAppendTime")
	f.run(f.config("mirror-source", "topics=u,v,missing"))
	settings := func() any {
		var values []string
		for _, name := range []string{"retention.ms", "segment.ms", "gregor.durable", "message.timestamp.type"} {
			values = append(values, topics.Setting(t.Context(), f.target.client, "A.u", name))
		}
		return values
	}
	f.awaitEqual("the settings", "[123456 604800000 true CreateTime]", settings)
	f.awaitLog("no topic to copy matches", "item=missing")

	changes := []kadm.AlterConfig{{Op: kadm.DeleteConfig, Name: "retention.ms"}, {Name: "segment.ms", Value: new("7200000")}}
	_, err := f.source.admin.AlterTopicConfigs(t.Context(), changes, "u")
	assert.NoError(t, err)
	f.awaitEqual("the settings", "[604800000 7200000 true CreateTime]", settings)

	f.source.Topic("v", 1)
	f.source.write("v", "new")
	_, err = f.source.admin.UpdatePartitions(t.Context(), 2, "u")
	assert.NoError(t, err)
	assert.NoError(t, f.source.connect().ProduceSync(t.Context(), &kgo.Record{Topic: "u", Partition: 1, Value: []byte("added")}).FirstErr())
	f.awaitEqual("the copies", "[new] [added] []", func() any { return fmt.Sprint(f.Values("A.v"), f.Values("A.u"), f.Values("A.t")) })
}

func mirrorTranslatesGroups(t *testing.T, f *flow) {
	f.target.Topic("A.t", 1)
	f.target.write("A.t", "x y")
	f.source.write("t", "a b c d e f")
	f.source.commit("g", "t", 3)
	f.source.commit("busy", "t", 6)
	f.source.commit("a,b", "t", 6)
	member := f.target.connect(kgo.ConsumerGroup("busy"), kgo.ConsumeTopics("A.t"), kgo.DisableAutoCommit())
	assert.NoError(t, member.PollFetches(t.Context()).Err())

	f.run(f.config("mirror-source", "offset.lag.max=0 offset-syncs.topic.location=target"))
	f.awaitSyncs(6) // With only some of them there would be further checkpoints.
	f.run(f.config("mirror-checkpoint", "sync.group.offsets.enabled=true offset-syncs.topic.location=target"))
	f.run(f.config("mirror-heartbeat"))
	f.awaitEqual("the group", "5 note", func() any { return f.groupInTarget("g") })
	f.source.commit("g", "t", 6)
	f.awaitEqual("the group at the end", "8 note", func() any { return f.groupInTarget("g") })
	if got := f.groupInTarget("busy"); got != "0 " {
		t.Errorf("a group with a member in the target was moved to %s", got)
	}
	f.awaitEqual("the number of checkpoints", "3", func() any { return len(f.Records("A.checkpoints.internal")) })
	f.Await("heartbeats", func() bool { return len(f.Records("heartbeats")) > 1 })
	f.awaitLog("are not translated", "a,b")
}

func mirrorForgetsTheSyncsOfADeletedCopy(t *testing.T, f *flow) {
	f.target.Topic("A.t", 1)
	f.target.write("A.t", "x y")
	f.source.write("t", "a")
	f.source.commit("g", "t", 1)
	c := f.config("mirror-source", "offset-syncs.topic.location=target")
	stop := f.run(c)
	f.awaitSyncs(1)
	stop()
	_, err := f.target.admin.DeleteTopic(t.Context(), "A.t")
	assert.NoError(t, err)

	f.run(c)
	f.awaitLog("created a topic", "topic=A.t")
	f.target.write("A.t", "b c d e") // These stand for copied records whose syncs have not been written yet.
	f.run(f.config("mirror-checkpoint", "sync.group.offsets.enabled=true offset-syncs.topic.location=target"))
	f.Await("the group's offset", func() bool { return f.groupInTarget("g") != "0 " })
	if got := f.groupInTarget("g"); got != "0 note" {
		t.Errorf("the group is at %q, want the start of the new copy", got)
	}
}

func mirrorFromTheWorkersClusterToAnother(_ *testing.T, f *flow) {
	f.options.Worker = map[string]string{"bootstrap.servers": f.source.Addr(), "offset.storage.partitions": "1"}
	f.source.write("t", "a b")
	f.run(f.config("mirror-source", "topics=t source.cluster.bootstrap.servers= producer.override.bootstrap.servers="+f.target.Addr()))
	f.awaitCopy("a b")
}

func mirrorFromTheLatestOffset(t *testing.T, f *flow) {
	f.source.write("t", "old")
	c := f.config("mirror-source", "consumer.auto.offset.reset=latest")
	stop := f.run(c)
	rt := f.runtime()
	f.Await("the first position", func() bool {
		positions, err := rt.Offsets(t.Context(), c["name"], c)
		return err == nil && len(positions) == 1
	})
	stop()
	f.source.write("t", "new")
	f.run(c)
	f.awaitCopy("new")
}

func mirrorDryRunChangesNothing(t *testing.T, f *flow) {
	f.source.write("t", "a")
	var shown atomic.Int64
	f.options.Standalone, f.options.Preview = true, func(*kgo.Record) { shown.Add(1) }
	f.Worker["offset.storage.file.filename"] = t.TempDir() + "/offsets"
	f.run(f.config("mirror-source"))
	f.Await("the record", func() bool { return shown.Load() == 1 })
	for s, want := range map[*site]string{f.source: "t", f.target: ""} {
		listed, err := s.admin.ListTopics(t.Context())
		if got := strings.Join(listed.Names(), " "); got != want || err != nil {
			t.Errorf("the topics are %q, %v, want %q", got, err, want)
		}
	}
}

func mirrorSurvivesKills(support string) func(*testing.T, *flow) {
	return func(t *testing.T, f *flow) {
		if testing.Short() {
			t.Skip("takes seconds")
		}
		f.source.write("t", strings.Join(letters, " "))
		f.KillAtEveryCall(func(name string) connecttest.Round {
			c := f.config("mirror-source", "topics=t source.cluster.alias="+name, "name="+name, "exactly.once.support="+support)
			return allLetters(t, c, support == "required", func() []string { return f.Values(name + ".t") })
		})
	}
}
