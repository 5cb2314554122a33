// SPDX-License-Identifier: Apache-2.0

package report

import (
	"gregor/internal/diagnose/activity"
	"gregor/internal/security/acl"
)

// setUnfinished gives a node's report the first entries whose topics and groups rights may describe, at most limit of them.
func setUnfinished(self *activity.Node, all []activity.Unfinished, rights *acl.Rights, limit int) {
	for _, u := range all {
		switch {
		case !rights.May(acl.Topic, acl.Describe, u.Topic):
		case !rights.May(acl.Group, acl.Describe, u.Group) || len(self.Unfinished) == limit:
			self.UnfinishedOmitted++
		default:
			self.Unfinished = append(self.Unfinished, u)
		}
	}
}

// unfinishedOf answers activity.Request.UnfinishedOf.
func (r *Reporter) unfinishedOf(topic string, rights *acl.Rights) *activity.Node {
	self, all := &activity.Node{Now: r.cfg.Now()}, r.cfg.Finished.UnfinishedOf(topic)
	setUnfinished(self, all, rights, len(all))
	return self
}
