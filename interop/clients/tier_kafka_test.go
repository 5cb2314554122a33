//go:build interop

// SPDX-License-Identifier: Apache-2.0

package clients

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/testing/await"
	"gregor/interop/fixture"
)

// TestTierAnswersLikeKafka gives both brokers the same settings for LocalTieredStorage, and then the same requests in turns.
func TestTierAnswersLikeKafka(t *testing.T) {
	fixture.LongFormOnly(t)
	t.Parallel()
	settings := func() []string {
		return tierSettings(
			"remote.log.storage.manager.class.name=org.apache.kafka.server.log.remote.storage.LocalTieredStorage",
			"remote.log.storage.manager.class.path="+fixture.Cache("java-tiered", "libs", "*"), "rsm.config.dir="+t.TempDir(),
			"remote.log.metadata.manager.listener.name=PLAINTEXT", "rlmm.config.remote.log.metadata.topic.replication.factor=1",
			"rlmm.config.remote.log.metadata.topic.min.isr=1", "rlmm.config.remote.log.metadata.topic.num.partitions=1",
			"log.initial.task.delay.ms=0",
		)
	}
	kafka := fixture.NewKafka(t, settings()...)
	kafka.Start(t)
	both := tierPair{t, [2]*kgo.Client{fixture.Connect(t, kafka.Addr), fixture.Connect(t, fixture.StartGregor(t, settings()...).Addr)}}
	both.compareSettings()
	both.compareRequests()
}

// tierPair has the clients of Kafka and of Gregor.
type tierPair struct {
	t       *testing.T
	clients [2]*kgo.Client
}

func (p tierPair) compare(what string, ask func(*kgo.Client) string) {
	p.t.Helper()
	theirs, ours := ask(p.clients[0]), ask(p.clients[1])
	p.t.Logf("%s: %s", what, theirs)
	if ours != theirs {
		p.t.Errorf("%s: Gregor answers %s, and Kafka %s", what, ours, theirs)
	}
}

func errorName(err error) string {
	if kind, ok := errors.AsType[*kerr.Error](err); ok {
		return kind.Message
	}
	return fmt.Sprint(err)
}

func (p tierPair) create(topic, settings string) {
	p.t.Helper()
	p.compare("create with "+settings, func(cl *kgo.Client) string {
		_, err := kadm.NewClient(cl).CreateTopic(p.t.Context(), 1, 1, topicSettings(settings), topic)
		return errorName(err)
	})
}

func (p tierPair) alter(topic, settings string) {
	p.t.Helper()
	p.compare("set "+settings, func(cl *kgo.Client) string {
		err := alterTopic(p.t, kadm.NewClient(cl), topic, settings)
		time.Sleep(200 * time.Millisecond) // Kafka checks the next change against its broker's metadata too.
		return errorName(err)
	})
}

func (p tierPair) compareSettings() {
	const on = "remote.storage.enable=true "
	for i, settings := range []string{
		on, on + "cleanup.policy=compact", on + "cleanup.policy=compact,delete", on + "cleanup.policy=", "remote.storage.enable=maybe",
		on + "local.retention.ms=2 retention.ms=1", on + "local.retention.ms=-1", on + "local.retention.ms=-1 retention.ms=-1",
		on + "local.retention.ms=-3", on + "local.retention.bytes=2 retention.bytes=1", on + "local.retention.bytes=-1 retention.bytes=1",
		"local.retention.ms=2 retention.ms=1", on + "remote.log.copy.disable=true", on + "remote.log.copy.disable=true local.retention.ms=1",
		on + "remote.log.copy.disable=true local.retention.bytes=1", on + "remote.copy.lag.ms=2 local.retention.ms=1",
		on + "remote.copy.lag.ms=-1", on + "remote.copy.lag.bytes=2 local.retention.bytes=1", on + "remote.copy.lag.bytes=-2",
	} {
		p.create(fmt.Sprint("created-", i), settings)
	}
	p.create("changed", "cleanup.policy=compact")
	for _, settings := range []string{
		on, "cleanup.policy=delete", on, "cleanup.policy=compact", "remote.storage.enable=false", "local.retention.ms=1000",
		"retention.ms=999", "remote.log.copy.disable=true", "remote.log.copy.disable=true local.retention.ms=-2",
		"remote.storage.enable=false remote.log.delete.on.disable=true", on + "remote.log.copy.disable=false",
	} {
		p.alter("changed", settings)
	}
}

const tieredSince = 1_700_000_000_000

func (p tierPair) compareRequests() {
	p.create("t", "remote.storage.enable=true retention.ms=-1 segment.bytes=1048576")
	p.compareOffsets("empty")
	for _, cl := range p.clients {
		for i := range int64(7) { // Three fill a segment.
			record := &kgo.Record{Topic: "t", Value: make([]byte, 300_000), Timestamp: time.UnixMilli(tieredSince + 10*i)}
			rand.NewChaCha8([32]byte{}).Read(record.Value)
			fixture.Check(p.t, cl.ProduceSync(p.t.Context(), record).FirstErr())
		}
	}
	p.awaitOffset(-5, 5)
	p.compareOffsets("uploaded")
	p.alter("t", "local.retention.bytes=1")
	p.awaitOffset(-4, 6)
	p.compareOffsets("deleted locally")
	p.compareFetches()
	p.compare("DeleteRecords", func(cl *kgo.Client) string {
		var below kadm.Offsets
		below.AddOffset("t", 0, 4, -1)
		deleted, err := kadm.NewClient(cl).DeleteRecords(p.t.Context(), below)
		return fmt.Sprint(deleted, err)
	})
	p.compareOffsets("after DeleteRecords")
	p.compareFetches()
	p.alter("t", "remote.storage.enable=false remote.log.delete.on.disable=true")
	p.awaitOffset(-2, 6)
	p.compareOffsets("turned off")
	p.compareFetches()
}

func (p tierPair) offset(cl *kgo.Client, timestamp int64) kmsg.ListOffsetsResponseTopicPartition {
	asked := kmsg.NewListOffsetsRequestTopicPartition()
	asked.Timestamp = timestamp
	req := kmsg.NewPtrListOffsetsRequest()
	req.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: "t", Partitions: []kmsg.ListOffsetsRequestTopicPartition{asked}}}
	resp, err := req.RequestWith(p.t.Context(), cl)
	fixture.Check(p.t, err)
	return resp.Topics[0].Partitions[0]
}

func (p tierPair) awaitOffset(timestamp, want int64) {
	for _, cl := range p.clients {
		await.Until(p.t, fmt.Sprintf("ListOffsets %d gives %d", timestamp, want), func() (bool, string) {
			got := p.offset(cl, timestamp)
			return got.Offset == want, fmt.Sprintf("%+v", got)
		})
	}
}

func (p tierPair) compareOffsets(state string) {
	p.t.Helper()
	for _, timestamp := range []int64{-1, -2, -3, -4, -5, -6, 0, tieredSince + 15, tieredSince + 45, tieredSince + 60, tieredSince + 61} {
		p.compare(fmt.Sprintf("%s, ListOffsets %d", state, timestamp), func(cl *kgo.Client) string {
			got := p.offset(cl, timestamp)
			return fmt.Sprintf("error %d, offset %d, time %d, epoch %d", got.ErrorCode, got.Offset, got.Timestamp, got.LeaderEpoch)
		})
	}
}

func (p tierPair) compareFetches() {
	p.t.Helper()
	for _, offset := range []int64{0, 2, 3, 4, 6, 7, 8} {
		p.compare(fmt.Sprint("Fetch at ", offset), func(cl *kgo.Client) string {
			topics, err := kadm.NewClient(cl).ListTopics(p.t.Context(), "t")
			fixture.Check(p.t, err)
			asked := kmsg.NewFetchRequestTopicPartition()
			asked.FetchOffset, asked.PartitionMaxBytes = offset, 1
			req := kmsg.NewPtrFetchRequest()
			req.MinBytes, req.MaxWaitMillis = 1, 500
			req.Topics = []kmsg.FetchRequestTopic{{TopicID: topics["t"].ID, Partitions: []kmsg.FetchRequestTopicPartition{asked}}}
			var got kmsg.FetchResponseTopicPartition
			await.Until(p.t, "the download ends", func() (bool, string) {
				resp, err := req.RequestWith(p.t.Context(), cl.Broker(1))
				fixture.Check(p.t, err)
				got = resp.Topics[0].Partitions[0]
				return got.ErrorCode != 0 || len(got.RecordBatches) > 0 || offset >= got.HighWatermark, ""
			})
			base := got.RecordBatches[:min(8, len(got.RecordBatches))]
			return fmt.Sprintf("error %d, start %d, stable %d, end %d, base offset %x",
				got.ErrorCode, got.LogStartOffset, got.LastStableOffset, got.HighWatermark, base)
		})
	}
}
