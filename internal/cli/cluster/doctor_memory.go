// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/base/bytesize"
	"gregor/internal/cli/command"
	"gregor/internal/client/observe"
	"gregor/internal/diagnose"
	"gregor/internal/diagnose/activity"
)

// memoryFindings has one line for each broker that reports its memory, which Kafka does not.
func memoryFindings(s *observe.Snapshot, causes []diagnose.Cause) (list []Finding) {
	for _, b := range s.Facts.Brokers {
		m := b.Memory
		if m == nil || !b.Reporting() {
			continue
		}

		f := Finding{State: stateOK}
		if i := slices.IndexFunc(causes, func(c diagnose.Cause) bool { return slices.Contains(c.Nodes, b.ID) }); i >= 0 {
			f = findingOf(causes[i])
		}
		f.Check = fmt.Sprintf("memory of broker %d", b.ID)
		f.Found = command.EscapeControls(
			fmt.Sprintf("%s of %s (%s) in use%s", bytesize.Text(m.InUse), bytesize.Text(m.Limit), m.Source, largestUses(m)))
		if m.ClosedLogs > 0 {
			f.Found += fmt.Sprintf("; logs left closed for lack of memory: %d", m.ClosedLogs)
		}
		list = append(list, f)
	}
	return list
}

// largestUses lists the uses that hold a hundredth of the memory in use or more, the largest first.
func largestUses(m *activity.Memory) string {
	uses := slices.Clone(m.Uses)
	slices.SortStableFunc(uses, func(a, b activity.MemoryUse) int { return cmp.Compare(b.Held, a.Held) })

	var parts []string
	for _, u := range uses {
		if u.Held > 0 && u.Held >= m.InUse/100 {
			parts = append(parts, u.Name+" "+bytesize.Text(u.Held))
		}
	}
	if len(parts) == 0 {
		return ""
	}
	return ": " + strings.Join(parts, ", ")
}
