// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"maps"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/meta"
	"gregor/internal/config"
)

// A replica with a stalled disk cannot record that a commit has left it out. So the rules of candidates.go must apply for the whole
// life of a topic with gregor.flush.replicas=all-but-one, and the setting is fixed when the topic is created.
//
// Differs from Kafka, which has no such setting.

// IsAllButOne tells whether a topic has gregor.flush.replicas=all-but-one.
func IsAllButOne(img *meta.Image, topic string) bool {
	value, _ := img.Settings(meta.TopicResource, topic).Get(config.TopicFlushReplicas)
	return config.IsAllButOne(value)
}

// checkFlushReplicas checks gregor.flush.replicas among all settings that a new or existing resource would have.
func checkFlushReplicas(img *meta.Image, r meta.Resource, all map[string]string) error {
	if r.Type != meta.TopicResource {
		return nil
	}
	if img.Topic(r.Name) != nil {
		old, _ := img.Settings(r.Type, r.Name).Get(config.TopicFlushReplicas)
		if err := config.ValidateFlushChange(old, all[config.TopicFlushReplicas]); err != nil {
			return settingsError(err)
		}
	}
	return settingsError(config.ValidateAllButOne(r.Name, all))
}

// checkNewAllButOne refuses a new topic whose commits could never leave out a replica.
func checkNewAllButOne(img *meta.Image, topic string, settings map[string]string, replicas int, env Env) error {
	inherited := (&partitionChange{img: img, env: &env}).defaultSetting(setMinISR)
	return settingsError(config.ValidateNewAllButOne(topic, settings, replicas, inherited))
}

// fitMirror returns the settings of a new mirror without gregor.flush.replicas, if the mirror cannot have its source's value.
// The link has sent the source's min.insync.replicas only for the sake of that value.
func (d *roundDraft) fitMirror(m *NewMirror, replicas int) map[string]string {
	if checkNewAllButOne(d.img, m.Name, m.Settings, replicas, d.env) == nil {
		return m.Settings
	}
	settings := maps.Clone(m.Settings)
	config.DropAllButOne(settings)
	delete(settings, setMinISR)
	return settings
}

// checkAllButOneTarget refuses a reassignment to fewer than three replicas. One of the replicas that stay may not have flushed the
// acknowledged records. Those would then be on one disk or on none, because the removed replicas delete their logs.
func checkAllButOneTarget(img *meta.Image, t *meta.Topic, p *meta.Partition, target []int32) error {
	if len(target) >= min(3, len(p.Replicas)) || !IsAllButOne(img, t.Name) {
		return nil
	}
	return fail(kerr.InvalidReplicationFactor, "Topic %s has gregor.flush.replicas=all-but-one, so it needs at least 3 replicas: one of "+
		"them may not have flushed every acknowledged record. To write while only one replica runs, set min.insync.replicas=1.", t.Name)
}
