// SPDX-License-Identifier: Apache-2.0

package groups

import (
	"errors"
	"fmt"
	"net/http"
	"slices"

	"gregor/internal/client"
	"gregor/internal/client/admin"
	"gregor/internal/client/usage"
	"gregor/internal/diagnose"
	"gregor/internal/diagnose/linkstatus"
	"gregor/internal/service/console/route"
)

// Offsets has an offset for each of some partitions.
type Offsets = map[client.TopicPartition]int64

// seek is the new offset of a partition, and the offsets that the partition has.
type seek struct {
	Topic          string
	Partition      int32
	Start, To, End int64
}

func (s seek) at() client.TopicPartition {
	return client.TopicPartition{Topic: s.Topic, Partition: s.Partition}
}

// SeekPlan describes the move of a group to the offsets that were found for a position. It returns the offsets to set, which at the
// click are those that were shown.
func SeekPlan(c *route.Call, g *admin.Group, to route.Position, found Offsets) (*route.Plan, Offsets, error) {
	partitions := client.SortedPartitions(found)
	topics := client.TopicsOf(partitions)
	starts, err := admin.FindOffsets(c.Ctx, c.Admin(), client.AtStart(), topics)
	if err != nil {
		return nil, nil, err
	}
	ends, err := admin.FindOffsets(c.Ctx, c.Admin(), client.AtEnd(false), topics)
	if err != nil {
		return nil, nil, err
	}

	var seeks []seek
	for _, at := range partitions {
		start := min(starts[at], found[at]) // Retention may have deleted records between the two requests.
		seeks = append(seeks, seek{Topic: at.Topic, Partition: at.Partition, Start: start, To: found[at], End: ends[at]})
	}
	seeks = route.AsShown(c, "offsets", seeks)
	c.DependOnTopics(topics...)
	c.DependOn("the group is of the type %s, and the topics have %d partitions", g.Type, len(found))

	target := Offsets{}
	for _, s := range seeks {
		target[s.at()] = s.To
	}
	p := describeSeeks(g.ID, g.Committed(), seeks)
	if to.Time != "" {
		p.Summary += " The time was understood as " + to.Time + "."
	}
	p.Warning = linkWarning(c, g.ID)
	return p, target, nil
}

// describeSeeks counts only records that exist: an old offset may be beyond the end, or among deleted records.
func describeSeeks(group string, committed Offsets, seeks []seek) *route.Plan {
	p := &route.Plan{Columns: []string{"Partition", "Old offset", "New offset", "Effect"}}
	var repeated, skipped int64
	var withoutOffset struct{ partitions, read int64 }
	for _, s := range seeks {
		old, has := committed[s.at()]
		was, effect := diagnose.Number(old), ""
		switch step := usage.SeekStep(old, s.To, s.Start, s.End); {
		case !has:
			was, effect = "none", fmt.Sprintf("reads %s, skips %s", diagnose.Number(s.End-s.To), diagnose.Number(s.To-s.Start))
			withoutOffset.partitions++
			withoutOffset.read += s.End - s.To
			skipped += s.To - s.Start
		case step < 0:
			repeated -= step
			effect = "repeats " + diagnose.Number(-step)
		case step > 0:
			skipped += step
			effect = "skips " + diagnose.Number(step)
		}
		if has && old > s.End {
			was += " (beyond the end)"
		}
		p.AddRow(s.at(), was, diagnose.Number(s.To), effect)
	}

	p.Summary = fmt.Sprintf("The group will read %s again and skip %s.", diagnose.Count(repeated, "record"), diagnose.Number(skipped))
	if n := withoutOffset; n.read > 0 {
		p.Summary += fmt.Sprintf(" It will also read %s in %s without an offset.",
			diagnose.Count(n.read, "record"), diagnose.Count(n.partitions, "partition"))
	}
	p.Done = fmt.Sprintf("Moved %s in %s. %s", group, diagnose.Count(len(seeks), "partition"), p.Summary)
	return p
}

// linkWarning asks as the console, because the consequence is the same for a caller who may not see links.
func linkWarning(c *route.Call, group string) string {
	resp, err := admin.AskLinks(c.Ctx, c.ClientOf(c.Env.Self()), linkstatus.Request{Action: linkstatus.Status})
	if errors.Is(err, admin.ErrNoLinks) || (err != nil && c.Explain(err).Status == http.StatusForbidden) {
		return ""
	}
	if err != nil {
		return "It is unknown whether a link copies the offsets of this group. Moving them would end that."
	}

	isCopied := func(g linkstatus.Group) bool { return g.ID == group && g.State != linkstatus.GroupMoved }
	if slices.ContainsFunc(resp.Links, func(l linkstatus.Link) bool { return slices.ContainsFunc(l.Groups, isCopied) }) {
		return "A link copies the offsets of this group from its source. Moving them ends that, and the group no longer follows the source."
	}
	return ""
}
