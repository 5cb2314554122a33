// SPDX-License-Identifier: Apache-2.0

package crashtest

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/client/fetch"
	"gregor/internal/client/produce"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

const anyFuture = "message.timestamp.after.max.ms=9223372036854775807"

func (f *flow) awaitCount(topic string, want int) {
	f.t.Helper()
	f.awaitEqual("the number of records in "+topic, fmt.Sprint(want), func() any { return len(f.Records(topic)) })
}

func mirrorGoesOnBesideAnUncreatedTopic(_ *testing.T, f *flow) {
	longest := strings.Repeat("x", 249)
	f.source.Topic(longest, 1)
	f.source.write("t", "a")
	f.run(f.config("mirror-source"))
	f.awaitCopy("a")
	f.awaitLog("create topic A."+longest, "The other topics are being copied")

	f.source.Topic("later", 1)
	f.source.write("later", "b")
	f.awaitCount("A.later", 1)
}

func mirrorGoesOnBesideAnUnreadableTopic(t *testing.T, f *flow) {
	f.source = newSecuredSite(t)
	for _, topic := range []string{"t", "u"} {
		f.source.Topic(topic, 1)
		writeTo(t, f.source.client, topic, "a")
	}
	f.source.grant("t", kadm.OpAll)
	f.source.grant("u", kadm.OpDescribe)
	f.source.grant("u", kadm.OpDescribeConfigs)

	f.run(f.source.login(f.config("mirror-source", "offset-syncs.topic.location=target"), "source.cluster.", "right-password"))
	f.awaitLog("read partition u-0", "grant the user Read")
	writeTo(t, f.source.client, "t", "b")
	f.awaitCopy("a b")

	f.source.grant("u", kadm.OpRead)
	f.awaitCount("A.u", 1)
}

func mirrorGoesOnBesideAChangedTopic(_ *testing.T, f *flow) {
	f.source.Topic("u", 1)
	f.source.write("u", "a")
	f.source.write("t", "a b")
	c := f.config("mirror-source")
	f.setPosition(c, map[string]any{"offset": 0, "checksum": 7})

	stop := f.run(c)
	f.awaitLog("not copied for now", "t-0", "no longer has the copied record at offset 0")
	f.source.write("u", "b")
	f.awaitCount("A.u", 2)
	stop()
	f.awaitCopy("")

	stop = f.run(f.config("mirror-source", "gregor.behaviour=0.3"))
	f.awaitLog("level=ERROR", "had other records there")
	stop()

	f.run(f.config("mirror-source", acceptChange))
	f.awaitCopy("a b")
}

// Each partition waits before its refused record, and goes on without a repeat when its copy takes that.
func mirrorGoesOnBesideRefusedRecords(exactlyOnce string) func(*testing.T, *flow) {
	return func(t *testing.T, f *flow) {
		cases := map[string]struct {
			record                   *kgo.Record
			setting, strict, lenient string
		}{
			"ahead":   {&kgo.Record{Timestamp: time.Now().Add(48 * time.Hour)}, "message.timestamp.after.max.ms", "3600000", "999999999"},
			"old":     {&kgo.Record{Timestamp: time.Now().Add(-48 * time.Hour)}, "message.timestamp.before.max.ms", "3600000", "999999999"},
			"large":   {&kgo.Record{Value: make([]byte, 5000)}, "max.message.bytes", "2000", "9000"},
			"keyless": {&kgo.Record{}, "cleanup.policy", "compact", "delete"},
		}
		for topic, c := range cases {
			f.source.Topic(topic, 1, anyFuture)
			f.target.Topic("A."+topic, 1, c.setting+"="+c.strict)
			c.record.Topic = topic
			first, last := &kgo.Record{Topic: topic, Key: []byte("a")}, &kgo.Record{Topic: topic, Key: []byte("b")}
			assert.NoError(t, f.source.client.ProduceSync(t.Context(), first, c.record, last).FirstErr())
		}

		f.run(f.config("mirror-source", "sync.topic.configs.enabled=false exactly.once.support="+exactlyOnce))
		for topic, c := range cases {
			f.awaitLog("partition "+topic+"-0 waits at offset 1", c.setting)
			f.awaitCount("A."+topic, 1)
		}
		f.source.write("t", "a")
		f.awaitCopy("a")

		for topic, c := range cases {
			_, err := f.target.admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: c.setting, Value: &c.lenient}}, "A."+topic)
			assert.NoError(t, err)
			f.awaitCount("A."+topic, 3)
		}
		f.awaitCopy("a")
	}
}

// The test writes and reads batches itself, so that it also notices if franz-go, which the connector uses, changes these times.
func mirrorKeepsAnyTimestamp(t *testing.T, f *flow) {
	want := []int64{1_700_000_000_000, 1_700_000_000_000_123, 1_700_000_000_000_123_456, math.MaxInt64, 0, -1, -5}
	f.source.Topic("u", 1, anyFuture)
	partition := produce.NewTarget("u", 0)
	partition.Acknowledged = func(int64, int) {}
	for _, millis := range want {
		b := produce.NewBatch()
		b.Add(millis, nil, nil, nil)
		partition.Batches = append(partition.Batches, b)
	}
	cl := f.source.connect(kgo.MaxVersions(produce.LimitVersions(false)))
	sender := produce.NewSender(cl, produce.Options{NotIdempotent: true, MaxRequestBytes: 1 << 20})
	f.awaitEqual("the result of writing", "<nil> <nil>", func() any {
		_, err := sender.Send(t.Context(), []*produce.Target{partition})
		return fmt.Sprint(err, " ", partition.Err())
	})

	f.run(f.config("mirror-source"))
	f.awaitCount("A.u", len(want))

	reader := fetch.Reader{Client: f.target.client, Topic: "A.u"}
	var got []int64
	for len(got) < len(want) {
		resp, err := reader.Fetch(t.Context(), fetch.Request{Offset: int64(len(got)), MaxBytes: 1 << 20})
		assert.NoError(t, err)
		v, _, err := batch.Next(resp.RecordBatches)
		assert.NoError(t, err)
		assert.NoError(t, v.Each(nil, func(r batch.Record) error {
			got = append(got, v.Timestamp(r))
			return nil
		}))
	}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("the copy has the timestamps %d, want %d", got, want)
	}
}
