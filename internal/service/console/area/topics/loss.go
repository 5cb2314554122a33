// SPDX-License-Identifier: Apache-2.0

package topics

import (
	"strings"

	"gregor/internal/client/observe"
	"gregor/internal/client/retention"
	"gregor/internal/client/topicowner"
	"gregor/internal/client/usage"
	"gregor/internal/service/console/area/groups"
	"gregor/internal/service/console/route"
)

// Extents returns those of the topic's partitions. Figures that are not of the current snapshot count as unknown.
func Extents(t *observe.Topic) (extents []retention.Extent) {
	for _, p := range t.Partitions {
		e := retention.Extent{Start: p.Start, End: p.End, Size: p.Size}
		if !p.Current() {
			e.Start, e.End = observe.Unknown, observe.Unknown
		}
		extents = append(extents, e)
	}
	return extents
}

// LossWarning says who uses a topic whose records are to be deleted.
func LossWarning(c *route.Call, s *observe.Snapshot, t *observe.Topic) string {
	return lossWarning(c, s, t, ownerOf(c, s, t))
}

func lossWarning(c *route.Call, s *observe.Snapshot, t *observe.Topic, owner *topicowner.Owner) string {
	users := usage.Users{Written: isWritten(c, t), DeadLetters: usage.ReadDeadLetterUse(c.Ctx, c.Client(), t.Name)[t.Name]}
	for _, g := range groups.ReadersOf(s, c.Visible(), t.Name) {
		if g.Members > 0 {
			users.Reading = append(users.Reading, g.ID)
		} else {
			users.Idle = append(users.Idle, g.ID)
		}
	}

	harm := usage.HarmOfDeleting(t.Name)
	if harm == "" && t.Internal {
		harm = "The cluster itself needs this topic."
	}
	// A snapshot lacks hidden groups and those without a commit, so the console never says that no group reads a topic.
	return sentences("This cannot be undone.", owner.HarmOfLoss(t.Name), users.Describe(s.At), harm)
}

// isWritten is as the plan has shown it, because the rate of a slow producer comes and goes.
func isWritten(c *route.Call, t *observe.Topic) bool {
	return route.AsShown(c, "written", t.Written > 0 || t.Appended > 0)
}

// commandFor adds --force to the command of a plan if that is about a topic of the coordinators or of a running service.
func commandFor(command, harm string, owner *topicowner.Owner) string {
	if harm != "" || owner.Runs() {
		return command + " --force"
	}
	return command
}

// sentences joins those that are not empty.
func sentences(all ...string) string {
	return strings.Join(strings.Fields(strings.Join(all, " ")), " ")
}
