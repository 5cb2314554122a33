// SPDX-License-Identifier: Apache-2.0

package plan

import "github.com/twmb/franz-go/pkg/kerr"

// DeletionDisabled returns the refusal of a DeleteTopics request while delete.topic.enable is false. Clients know
// TOPIC_DELETION_DISABLED from version 3 of the request on.
func DeletionDisabled(version int16) error {
	if version < 3 {
		return kerr.InvalidRequest
	}
	return kerr.TopicDeletionDisabled
}
