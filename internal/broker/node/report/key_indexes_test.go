// SPDX-License-Identifier: Apache-2.0

package report

import (
	"testing"

	"gregor/internal/broker/meta"
	"gregor/internal/config"
	"gregor/internal/testing/assert"
)

func TestWhichSettingsMayLoseAcknowledgedRecords(t *testing.T) {
	const unclean, flush = "unclean.leader.election.enable", config.TopicFlushReplicas
	topic := meta.Resource{Type: meta.TopicResource, Name: "t"}
	for _, c := range []struct {
		broker string
		own    meta.Settings
		want   bool
	}{
		{"gregor.durable=true", nil, false},
		{"gregor.durable=false", nil, true},
		{"gregor.durable=false", meta.Settings{{Key: "gregor.durable", Value: "true"}}, false},
		{unclean + "=true", nil, true},
		{unclean + "=false", meta.Settings{{Key: unclean, Value: "TRUE"}}, true},
		{"gregor.durable=false", meta.Settings{{Key: flush, Value: config.FlushAllButOne}, {Key: flush, Value: config.FlushAll}}, false},
	} {
		b := assert.Must(config.Load(config.Options{Overrides: []string{c.broker}})).Broker()
		records := []meta.Record{meta.TopicRecord{Name: "t", ID: meta.UUID{1}}}
		for _, s := range c.own { // The topic gets them one after the other.
			records = append(records, meta.ConfigRecord{Resource: topic, Key: s.Key, Value: &s.Value})
		}
		img, _, err := meta.Empty().With(records)
		assert.NoError(t, err)

		if got := mayLoseAcknowledged(img, "t", b); got != c.want {
			t.Errorf("%v on a broker with %s: %v, want %v", c.own, c.broker, got, c.want)
		}
	}
}
