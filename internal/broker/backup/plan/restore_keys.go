// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"fmt"

	metaplan "gregor/internal/broker/meta/plan"
	"gregor/internal/config"
)

// settleKeyMode checks and completes the settings of a restored topic, in which --config may have changed gregor.keys.
func settleKeyMode(stored *Topic, settings map[string]string) error {
	value, _ := stored.Settings.Get(config.TopicKeys)
	was, is := config.ParseKeyMode(value), config.ParseKeyMode(settings[config.TopicKeys])
	if is.Conditional() && !was.Conditional() {
		return fmt.Errorf("%s cannot be restored with gregor.keys=conditional, because it is not known to have had that setting, "+
			"so its keys may be in other partitions. Restore it without the setting, and copy its records to a new topic", stored.Name)
	}

	if was.Conditional() && !is.Conditional() { // The topic has never had the brokers' default limits.
		for _, key := range config.RetentionKeys {
			if _, own := settings[key]; !own && config.IsRetentionLimit(key) {
				settings[key] = config.NoLimit
			}
		}
	}
	if settings[config.TopicKeys] == config.KeysNone.String() {
		delete(settings, config.TopicKeys) // This value is the default.
	}
	return nil
}

// conditionalNotes warns that the offsets after the point will be given to other records.
func conditionalNotes(topics []metaplan.RestoredTopic) []string {
	var names []string
	for _, t := range topics {
		if config.IsConditional(t.Settings[config.TopicKeys]) {
			names = append(names, t.Name)
		}
	}
	if len(names) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("Applications must discard the offsets, ETags and snapshots that they remember of these conditional "+
		"topics, because new records reuse the offsets after the restored ones: %s.", listed(names))}
}
