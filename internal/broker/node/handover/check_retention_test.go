// SPDX-License-Identifier: Apache-2.0

package handover

import (
	"strings"
	"testing"
	"time"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/storage"
	"gregor/internal/broker/storage/index"
	"gregor/internal/broker/storage/timecheck"
	"gregor/internal/config"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

func daysAgo(days int) int64 { return time.Now().AddDate(0, 0, -days).UnixMilli() }

// dated has one closed segment with one compressed record.
func dated(ofRecord, ofHeader int64, settings ...string) setup {
	return setup{settings: settings, fill: func(t *testing.T, l *storage.Log) {
		b := batch.NewBuilder(batch.Gzip)
		b.Append(ofRecord, nil, make([]byte, 1000))
		v := assert.Must(b.Bytes())
		v.SetMaxTimestamp(ofHeader, false)
		v.UpdateCRC()
		appendBatch(l, 0, v)
		appendSegment(t, l, 0, 0)
	}}
}

func (f *fixture) hasNote(text string) bool {
	return strings.Contains(strings.Join(assert.Must(f.Check(nil)).Notes, "\n"), text)
}

func TestWrongTimestampsInHeadersAreRefused(t *testing.T) {
	t.Parallel()
	now, earlier := daysAgo(0), daysAgo(6)
	dated(now, earlier).stopped(t).wantRefusal(nil, "wrong timestamp")
	assert.Equal(t, "a note without retention", dated(now, earlier, "log.retention.ms=-1").stopped(t).hasNote("searches by time"), true)
	assert.Equal(t, "a note on right headers", dated(earlier, earlier).stopped(t).hasNote("timestamp"), false)

	var found timecheck.State
	found.AddMisstated(timecheck.Misstated{Range: timecheck.Range{Next: 1}, MaxTimestamp: now})
	f := setup{}.stopped(t)
	f.put("b/orders-0/gregor-checked-times", string(found.Encode()))
	f.wantRefusal(nil, "wrong timestamp")
}

func TestTooManyDoubtfulTimestampsAreUnknown(t *testing.T) {
	t.Parallel()
	f := setup{fill: func(t *testing.T, l *storage.Log) {
		for range 33 {
			b := batch.NewBuilder(batch.None)
			b.Append(daysAgo(1), nil, make([]byte, 512<<10))
			appendBatch(l, 0, assert.Must(b.Bytes()))
		}
		appendSegment(t, l, 0, 0)
		l.SetHighWatermark(l.End())
	}}.stopped(t)
	assert.Equal(t, "a note on checked batches", f.hasNote("is unknown"), false)
	assert.NoError(t, f.mem.Remove("/b/orders-0/gregor-checked-times"))
	assert.Equal(t, "a note on unchecked batches", f.hasNote("is unknown"), true)
}

func TestAForgottenRetentionIsRefused(t *testing.T) {
	t.Parallel()
	month, justExpired := daysAgo(30), daysAgo(7)-1000
	f := dated(month, month).stopped(t)
	f.wantRefusal(nil, "would at once delete")
	f.Confirmed.DroppedSettings = []string{"log.retention.ms"}
	f.handOver()

	dated(month, month, "log.retention.hours=999").stopped(t).handOver()
	dated(month, month, "log.cleanup.policy=compact").stopped(t).handOver()
	dated(justExpired, justExpired).stopped(t).handOver()
}

func TestKafkaGetsNoDamagedTimeIndex(t *testing.T) {
	t.Parallel()
	const name = "orders-0/00000000000000000000.timeindex"
	now := daysAgo(0)
	f := dated(now, now).stopped(t)
	intact := f.files()["/b/"+name]
	f.put("b/"+name, string(make([]byte, index.TimeEntrySize)))
	f.handOver()
	assert.Equal(t, "Kafka's index", f.files()["/b/kafka.data/"+name], intact)
}

func TestThePlansOfOneStopPinTheSamePolicy(t *testing.T) {
	t.Parallel()
	s := with(secondBroker, ofOrders(config.TopicProtected, "true"))
	s.settings = []string{"log.cleanup.policy=compact"}
	s.stopped(t).wantRefusal(nil, "--entity-default")

	s.records = append(s.records, setting(meta.BrokerResource, "", "log.cleanup.policy", "compact"))
	f := s.stopped(t)
	f.Confirmed.PlainTopics = []string{"orders"}
	assert.Equal(t, "the policy", f.handOver().Pinned["orders"]["cleanup.policy"], "compact")
}

func TestKafkaKeepsTheRecordsOfATopicWithNamedGroups(t *testing.T) {
	t.Parallel()
	f := with(ofOrders(config.TopicRetentionGroups, "workers"), ofOrders("retention.ms", "1000")).stopped(t)
	f.wantRefusal(nil, "--plain-topic orders")
	f.Confirmed.PlainTopics = []string{"orders"}
	assert.Equal(t, "pinned settings", f.handOver().Pinned["orders"],
		map[string]string{"cleanup.policy": "delete", "retention.ms": "-1", "retention.bytes": "-1"})
}
