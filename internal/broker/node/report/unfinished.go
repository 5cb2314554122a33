// SPDX-License-Identifier: Apache-2.0

package report

import (
	"gregor/internal/diagnose/activity"
	"gregor/internal/security/acl"
)

// visibleUnfinished returns the first entries whose topics and groups rights may describe, at most limit of them.
func visibleUnfinished(all []activity.Unfinished, rights *acl.Rights, limit int) (visible []activity.Unfinished) {
	for _, u := range all {
		if len(visible) < limit && rights.May(acl.Topic, acl.Describe, u.Topic) && rights.May(acl.Group, acl.Describe, u.Group) {
			visible = append(visible, u)
		}
	}
	return visible
}
