// SPDX-License-Identifier: Apache-2.0

package plan

import (
	metaplan "gregor/internal/broker/meta/plan"
	"gregor/internal/config"
	"gregor/internal/protocol/backupapi"
)

// settleFlushReplicas removes gregor.flush.replicas=all-but-one from the topics that cannot have it here. A value that --config
// has chosen stays, so that the controller refuses it.
func settleFlushReplicas(topics []metaplan.RestoredTopic, s backupapi.Selection, target Target) (notes []string) {
	for _, t := range topics {
		value := t.Settings[config.TopicFlushReplicas]
		if value == config.FlushAll {
			delete(t.Settings, config.TopicFlushReplicas) // This value is the default.
		}
		if !config.IsAllButOne(value) {
			continue
		}

		err := config.ValidateNewAllButOne(t.Name, t.Settings, t.Replicas, target.Defaults["min.insync.replicas"])
		if _, isChosen := s.Configs[config.TopicFlushReplicas]; err != nil && !isChosen {
			config.DropAllButOne(t.Settings)
			notes = append(notes, config.FlushAllNote(t.Name, err))
		}
	}
	return notes
}
