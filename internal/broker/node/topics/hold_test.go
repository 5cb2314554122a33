// SPDX-License-Identifier: Apache-2.0

package topics

import (
	"testing"

	"gregor/internal/base/span"
	"gregor/internal/broker/meta"
	"gregor/internal/config"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

func TestHeldRetentionRemovesNoRecords(t *testing.T) {
	t.Parallel()
	s := assert.Must(config.Load(config.Options{Hostname: "box", Overrides: []string{"log.retention.ms=5", "log.retention.bytes=5"}}))
	held, problems := s.WithDynamic(map[string]string{config.HoldRetention: "true"}, nil)
	assert.Equal(t, "problems", len(problems), 0)

	for _, c := range []struct {
		name, topic string
		settings    *config.Settings
		want        bool
	}{
		{"without the hold", "t", s, false},
		{"with the hold", "t", held, true},
		{"an internal topic", config.OffsetsTopic, held, false},
	} {
		noSchemas := func(string, config.SchemaChecks) func(batch.View) error { return nil }
		got := ReplicaConfig(c.settings.Broker(), meta.Empty(), c.topic, noSchemas)
		assert.Equal(t, c.name+": no limit of the log", got.Log.Retention < 0 && got.Log.RetentionBytes < 0, c.want)
		assert.Equal(t, c.name+": no limit in the store", got.RetentionMs < 0 && got.RetentionBytes < 0, c.want)
		assert.Equal(t, c.name+": no compaction", got.Log.MinCompactionLag == span.Forever, c.want)
	}
}

func TestTheHoldKeepsFinishedRecords(t *testing.T) {
	t.Parallel()
	topic := meta.Resource{Type: meta.TopicResource, Name: "t"}
	img, _, err := meta.Empty().With([]meta.Record{
		meta.TopicRecord{Name: "t", ID: meta.UUID{1}},
		meta.ConfigRecord{Resource: topic, Key: config.TopicRetentionGroups, Value: new("workers")},
		meta.ConfigRecord{Resource: topic, Key: config.TopicRetentionFinishedMs, Value: new("0")},
	})
	assert.NoError(t, err)
	for _, held := range []bool{false, true} {
		b := *assert.Must(config.Load(config.Options{SingleNode: true})).Broker()
		b.RetentionHeld = held
		got := ReplicaConfig(&b, img, "t", func(string, config.SchemaChecks) func(batch.View) error { return nil })
		assert.Equal(t, "the log has no retention by age", got.Log.Retention < 0, true)
		assert.Equal(t, "deletions by age and of finished records", []bool{got.RetentionMs >= 0, got.GroupRetention.DeletesFinished()},
			[]bool{!held, !held})
	}
}
