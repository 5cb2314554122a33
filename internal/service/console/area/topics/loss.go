// SPDX-License-Identifier: Apache-2.0

package topics

import (
	"slices"
	"strings"
	"time"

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
	return lossWarning(c, s, t, ownerOf(c, s, t), readWrites(c, t))
}

func lossWarning(c *route.Call, s *observe.Snapshot, t *observe.Topic, owner *topicowner.Owner, w writes) string {
	users := usage.Users{
		Written: w.isWithin(writingPause), LastWrite: w.Newest,
		DeadLetters: usage.ReadDeadLetterUse(c.Ctx, c.Client(), t.Name)[t.Name],
	}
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
	return sentences("This cannot be undone.", owner.HarmOfLoss(t.Name), users.Describe(w.At), harm)
}

// writingPause is how old the newest record may be while its producer counts as writing.
const writingPause = 5 * time.Second

// writes tell whether records arrive in a topic. The rate alone does not: it takes two snapshots, which a console that nobody has
// looked at lacks, and it misses producers that send in bursts.
type writes struct {
	HasRate bool
	// Newest is the latest timestamp at the time At. It is zero if it is unknown, or so far in the future that it says nothing.
	Newest, At time.Time
}

// readWrites returns at the click what the plan has shown.
func readWrites(c *route.Call, t *observe.Topic) writes {
	w := writes{HasRate: t.Written > 0 || t.Appended > 0, At: time.Now()}
	times, _ := readLastRecords(c, topicName{Topic: t.Name}) // It fails only for a topic that the call has not found.
	if newest := time.UnixMilli(slices.Max(append(times, 0))); newest.UnixMilli() > 0 && newest.Sub(w.At) < writingPause {
		w.Newest = newest
	}
	return route.AsShown(c, "writes", w)
}

func (w writes) isWithin(pause time.Duration) bool { return w.HasRate || w.At.Sub(w.Newest) < pause }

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
