// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"testing"

	"gregor/internal/broker/meta"
	"gregor/internal/config"
	"gregor/internal/testing/assert"
)

func TestTheTopicTableHasTheLevelsOfItsFeatures(t *testing.T) {
	t.Parallel()
	want := map[string]int16{
		config.RemoteStorageEnable: meta.RemoteLevel, config.TopicReadOnly: meta.RemoteLevel, config.TopicProtected: meta.SafeguardLevel,
		config.TopicKeys: meta.KeysLevel, config.TopicAcceptedLosses: meta.LossLevel,
		config.TopicRetentionGroups: meta.FinishedLevel, config.TopicRetentionFinishedMs: meta.FinishedLevel,
		config.TopicFlushReplicas: meta.AllButOneLevel,
	}
	for _, name := range config.Topics.Names() {
		assert.Equal(t, "the level of "+name, config.Topics.RequiredLevel(name, "true"), want[name])
	}

	delete(want, config.RemoteStorageEnable)
	for _, name := range config.Topics.Names() {
		assert.Equal(t, "the level of "+name+"=false", config.Topics.RequiredLevel(name, "false"), want[name])
	}
}

func TestOrderByKeyNeedsItsLevel(t *testing.T) {
	t.Parallel()
	group := meta.Resource{Type: meta.GroupResource, Name: "workers"}
	access := meta.AppendRecord(nil, meta.ConfigRecord{Resource: group, Key: config.ShareOrder, Value: new("key")})
	for level, want := range map[int16]string{meta.OrderLevel - 1: "error: gregor.version=10", meta.OrderLevel: ""} {
		img := with(t, cluster(t, 1), meta.FeatureRecord{Name: meta.GregorVersion, Level: level})
		assert.Result(t, "a change", "", checkSettingsLevel(img, group, map[string]string{config.ShareOrder: "key"}), want)
		assert.NoError(t, checkSettingsLevel(img, group, map[string]string{"gregor.share.retry.delay.ms": "5"}))

		_, err := openRestored(img, &RestoreEnd{Access: access})
		assert.Result(t, "a restore", "", err, want)
	}
}

func TestNamedGroupsNeedTheirLevel(t *testing.T) {
	t.Parallel()
	for level, want := range map[int16]string{meta.FinishedLevel - 1: "error: gregor.version=11", meta.FinishedLevel: ""} {
		img := with(t, cluster(t, 1), meta.FeatureRecord{Name: meta.GregorVersion, Level: level})
		_, err := alter(img, oldTopic, nil, changesOf("gregor.retention.groups=workers"), defaultsSchema{})
		assert.Result(t, "a change", "", err, want)
	}
}
