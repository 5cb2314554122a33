// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"gregor/internal/broker/meta"
	"gregor/internal/config"
)

// A link leaves most settings about storage to the mirror's cluster. gregor.flush.replicas is the exception, so that a promoted
// mirror passes a stall as its source did. A mirror gets it only when it is created, with the min.insync.replicas that it needs.
// The link never turns it on later, because that cannot be undone, and never turns it off.

const minISR = "min.insync.replicas"

func (s SourceSettings) isAllButOne() bool {
	return config.IsAllButOne(s.Values[config.TopicFlushReplicas].Text)
}

// FlushSettings returns the settings that give a new mirror the source's gregor.flush.replicas=all-but-one, or nil. The controller
// leaves them out if the mirror gets too few replicas. A mirror without the setting is made durable, whatever the brokers' default is.
func (s SourceSettings) FlushSettings() map[string]string {
	if !s.isAllButOne() {
		return nil
	}
	return map[string]string{config.TopicFlushReplicas: config.FlushAllButOne, minISR: s.Values[minISR].Text}
}

// HasLostAllButOne tells whether a mirror with these settings waits for all disks, although its source does not.
func (s SourceSettings) HasLostAllButOne(own meta.Settings) bool {
	value, _ := own.Get(config.TopicFlushReplicas)
	return s.isAllButOne() && !config.IsAllButOne(value)
}

// flushSettings returns the FlushSettings that a mirror would keep, and notes if it would lose them.
func (p *previewer) flushSettings(name string) map[string]string {
	source := p.Settings[name]
	if !source.isAllButOne() {
		return nil
	}

	settings := source.FlushSettings()
	err := config.ValidateNewAllButOne(name, settings, min(int(p.Cluster.Topics[name].Replicas), p.Brokers), "")
	if err != nil {
		p.note(config.FlushAllNote(name, err))
		return nil
	}
	return settings
}
