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
	}
	for _, name := range config.Topics.Names() {
		assert.Equal(t, "the level of "+name, config.Topics.RequiredLevel(name, "true"), want[name])
	}

	delete(want, config.RemoteStorageEnable)
	for _, name := range config.Topics.Names() {
		assert.Equal(t, "the level of "+name+"=false", config.Topics.RequiredLevel(name, "false"), want[name])
	}
}
