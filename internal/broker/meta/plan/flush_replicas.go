// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"cmp"
	"fmt"
	"maps"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/meta"
	"gregor/internal/config"
)

// gregor.flush.replicas=all-but-one can be turned on and off in an existing topic. Only the commits follow the setting. The rules
// of candidates.go begin with it, and stay for the life of the topic (meta.Image.EverAllButOne).
//
// Turning it on is safe, because every member of the ISR has flushed all that is committed so far, and the controller applies the
// rules before any leader learns of the setting. Turning it off changes nothing for the controller.
//
// The exception is what was committed while the topic was not durable. A flush covers a whole log, so the first durable commit
// restores the invariant for those records too. Until then a crash can lose them, as it can without the setting.
//
// Differs from Kafka, which has no such setting.
//
// Only a durable topic gets the setting, and only while every partition has a leader, its minimum of in-sync
// replicas, no ELR and no reassignment.

// everAllButOne tells whether the rules of candidates.go apply to a topic, because it has or has had gregor.flush.replicas=all-but-one.
func everAllButOne(img *meta.Image, topic string) bool { return img.EverAllButOne(topic) }

// checkFlushReplicas checks gregor.flush.replicas among all settings that a new or existing resource would have.
func checkFlushReplicas(img *meta.Image, r meta.Resource, all map[string]string, schema Schema) error {
	if r.Type != meta.TopicResource {
		return nil
	}

	was, will := img.Settings(r.Type, r.Name).IsAllButOne(), config.IsAllButOne(all[config.TopicFlushReplicas])
	if will || everAllButOne(img, r.Name) {
		if err := config.ValidateEverAllButOne(r.Name, all); err != nil {
			return settingsError(err)
		}
	}
	t := img.Topic(r.Name)
	if t == nil || was || !will {
		return nil
	}
	return checkTurningOn(&partitionChange{img: img, env: &Env{Schema: schema}}, t, all)
}

// checkTurningOn refuses gregor.flush.replicas=all-but-one for an existing topic that does not meet the conditions of a new one, or
// whose state the rules of candidates.go cannot start from.
func checkTurningOn(s *partitionChange, t *meta.Topic, all map[string]string) error {
	refuse := func(reason string, args ...any) error {
		return fail(kerr.InvalidConfig, "Topic %s cannot get gregor.flush.replicas=all-but-one %s.", t.Name, fmt.Sprintf(reason, args...))
	}
	if s.img.Importing(t.Name) {
		return refuse("while it is a mirror or is being restored")
	}
	if config.IsFalse(s.setting(t, "gregor.durable")) {
		return refuse("while it is not durable, because its replicas may not have flushed the acknowledged records. " +
			"First set gregor.durable=true in a change of its own")
	}

	minISR, _ := config.Integer(cmp.Or(all[setMinISR], s.defaultSetting(setMinISR)))
	for index, p := range t.Partitions() {
		if err := config.ValidateNewAllButOne(t.Name, all, len(p.Replicas), s.defaultSetting(setMinISR)); err != nil {
			return settingsError(err)
		}
		switch {
		case isReassigning(p): // The target was not checked, and may have fewer than three replicas.
			return refuse("while partition %d is being reassigned", index)
		case p.Leader == meta.NoLeader: // The election that it waits for may follow other rules, such as R6 or R8.
			return refuse("while partition %d has no leader", index)
		case len(p.ELR)+len(p.Candidates) > 0: // Such a replica may have crashed while the topic was not durable.
			return refuse("while partition %d has too few in-sync replicas", index)
		case len(p.ISR) < int(minISR): // After a crash, a lone member would need an unclean election.
			return refuse("while partition %d has too few in-sync replicas", index)
		}
	}
	return nil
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
	if len(target) >= min(3, len(p.Replicas)) || !everAllButOne(img, t.Name) {
		return nil
	}
	return fail(kerr.InvalidReplicationFactor, "Topic %s %s, so it needs at least 3 replicas: one of them may not have flushed every "+
		"acknowledged record. To write while only one replica runs, set min.insync.replicas=1.",
		t.Name, config.HasOrHadAllButOne(img.Settings(meta.TopicResource, t.Name).IsAllButOne()))
}
