// SPDX-License-Identifier: Apache-2.0

package coord

import "gregor/internal/diagnose/rebalance"

// NoteRebalance adds the note of a rebalance that has ended, with the report as its Event.
// A nil report adds nothing.
func (r *Result) NoteRebalance(group string, report *rebalance.Report) {
	if report == nil {
		return
	}
	r.Notes = append(r.Notes, Note{
		Text: "group rebalanced", Subject: group, Generation: report.Epoch,
		Reason: report.Summary(), Event: report,
	})
}
