// SPDX-License-Identifier: Apache-2.0

package meta

import "gregor/internal/config"

// RetentionGroups returns the sorted groups for which the retention of a topic with these settings waits. The topic is a queue of each
// share group among them.
func (s Settings) RetentionGroups() []string {
	value, _ := s.Get(config.TopicRetentionGroups)
	return config.RetentionGroups(value)
}
