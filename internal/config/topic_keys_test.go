// SPDX-License-Identifier: Apache-2.0

package config

import "testing"

func TestOnlyAConditionalTopicIgnoresTheDefaultRetention(t *testing.T) {
	t.Parallel()
	b := mustLoad(t, "log.retention.hours=1\nlog.retention.bytes=5", Options{}).Broker()
	for _, c := range []struct {
		own       map[string]string
		mode      KeyMode
		ms, bytes int64
	}{
		{nil, KeysNone, 3_600_000, 5},
		{map[string]string{TopicKeys: "none"}, KeysNone, 3_600_000, 5},
		{map[string]string{TopicKeys: "indexed"}, KeysIndexed, 3_600_000, 5},
		{map[string]string{TopicKeys: " conditional "}, KeysConditional, -1, -1},
		{map[string]string{TopicKeys: "conditional", "retention.ms": "7"}, KeysConditional, 7, -1},
	} {
		if got := b.Topic("t", c.own); got.Keys != c.mode || got.RetentionMs != c.ms || got.RetentionBytes != c.bytes {
			t.Errorf("%v: %v, %d ms, %d bytes; want %v", c.own, got.Keys, got.RetentionMs, got.RetentionBytes, c)
		}
	}
	if b.ValidateTopic(map[string]string{TopicKeys: "true"}) == nil {
		t.Error("gregor.keys=true is accepted")
	}
}

func TestAConditionalTopicMayKeepLocalRecordsBeyondTheDefaultRetention(t *testing.T) {
	t.Parallel()
	b := *mustLoad(t, "log.retention.hours=1", Options{}).Broker()
	b.Tier.Enabled = true
	for mode, valid := range map[string]bool{"conditional": true, "indexed": false} {
		err := b.ValidateTopic(map[string]string{TopicKeys: mode, RemoteStorageEnable: "true", "local.retention.ms": "7200000"})
		if (err == nil) != valid {
			t.Errorf("%s: %v, want valid=%v", mode, err, valid)
		}
	}
}
