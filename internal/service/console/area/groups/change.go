// SPDX-License-Identifier: Apache-2.0

package groups

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"gregor/internal/client"
	"gregor/internal/client/admin"
	"gregor/internal/client/position"
	"gregor/internal/client/usage"
	"gregor/internal/config/dlq"
	"gregor/internal/diagnose"
	"gregor/internal/security/acl"
	"gregor/internal/service/console/route"
)

// Empty returns a group on which the caller has a right, and refuses one that has members.
func Empty(c *route.Call, id string, op acl.Operation) (*admin.Group, error) {
	if err := c.Need(acl.Group, op, id); err != nil {
		return nil, err
	}
	g, err := admin.GroupWithLag(c.Ctx, c.Client(), id)
	if err != nil {
		return nil, err
	}
	if g.Type == "" {
		return nil, route.NotFound("There is no group %.300s.", id)
	}
	var members []string
	for _, m := range g.Members {
		members = append(members, cmp.Or(m.Client, m.ID)+" on "+strings.TrimPrefix(m.Host, "/"))
	}
	if len(members) > 0 {
		return nil, route.Fail(http.StatusConflict, "The group has %s: %s. Stop its consumers first.",
			diagnose.Count(len(members), "member"), diagnose.List(members))
	}
	return g, nil
}

// seekGroup sets the offsets in all topics and partitions of a group, unless some are named.
func seekGroup(c *route.Call, in struct{ Group, Topic, Partitions, To, Zone string }) (*route.Plan, error) {
	if position.LooksRelative(in.To) {
		return nil, route.Invalid("%.50q is neither an offset nor a time, because of its sign. For a relative move, use gregor group seek --by.", in.To)
	}
	to, err := route.ParsePosition(c, in.To, in.Zone)
	if err != nil {
		return nil, err
	}
	only, err := route.ParseIDs("Partitions", in.Partitions)
	if err != nil {
		return nil, err
	}
	g, err := Empty(c, in.Group, acl.Read)
	if err != nil {
		return nil, err
	}
	names := g.Subscribed
	if in.Topic != "" {
		names = []string{in.Topic}
	}
	found, err := findTarget(c, to.Start, names, only)
	if err != nil {
		return nil, err
	}
	p, target, err := SeekPlan(c, g, to, found)
	if err != nil {
		return nil, err
	}
	switch {
	case len(only) > 0 && len(names) > 1: // The command selects partitions only in topics that it names.
	case len(only) > 0:
		list := strings.ReplaceAll(strings.Trim(fmt.Sprint(only), "[]"), " ", ",")
		p.Command = diagnose.Command("group seek {} --topic {} --partition "+list+" --to {} --execute", g.ID, names[0], to.Text)
	case in.Topic != "":
		p.Command = diagnose.Command("group seek {} --topic {} --to {} --execute", g.ID, in.Topic, to.Text)
	default:
		p.Command = diagnose.Command("group seek {} --to {} --execute", g.ID, to.Text)
	}
	isShare := g.Type == admin.ShareGroup
	if isShare {
		p.Warning = strings.TrimSpace("The group forgets which records after the new offsets it has acknowledged. " + p.Warning)
	}
	if queue, isRedrive := strings.CutSuffix(g.ID, dlq.RedriveSuffix); isRedrive {
		p.Warning = strings.TrimSpace(p.Warning + " The offsets of this group say which dead letters of " + queue + " were sent back. " +
			"Those after the new offsets are sent back by the next redrive.")
	}
	p.Apply = func() error { return admin.SetOffsets(c.Ctx, c.Client(), g.ID, isShare, target) }
	return p, nil
}

// findTarget returns the new offsets in some topics: in all their partitions, unless only names some.
func findTarget(c *route.Call, to client.Start, topics []string, only []int32) (map[client.TopicPartition]int64, error) {
	if len(topics) == 0 {
		return nil, route.Invalid("The group has no offsets. Name a topic.")
	}
	// With several topics Need would mislead, because the brokers' refusal does not tell which one it concerns.
	if len(topics) == 1 {
		if err := c.Need(acl.Topic, acl.Read, topics[0]); err != nil {
			return nil, err
		}
	}
	target, err := admin.FindOffsets(c.Ctx, c.Admin(), to, topics)
	if err != nil {
		return nil, err
	}
	if len(only) > 0 {
		maps.DeleteFunc(target, func(p client.TopicPartition, _ int64) bool { return !slices.Contains(only, p.Partition) })
	}
	existing := map[int32]bool{}
	for at := range target {
		existing[at.Partition] = true
	}
	if i := slices.IndexFunc(only, func(p int32) bool { return !existing[p] }); i >= 0 {
		return nil, route.Invalid("There is no partition %d in %s.", only[i], diagnose.List(topics))
	}
	// Only now is it known which of several topics have one of the partitions.
	for _, at := range client.SortedPartitions(target) {
		if err := c.Require(acl.Topic, acl.Read, at.Topic); err != nil {
			return nil, err
		}
	}
	return target, nil
}

func deleteGroup(c *route.Call, in GroupName) (*route.Plan, error) {
	g, err := Empty(c, in.Group, acl.Delete)
	if err != nil {
		return nil, err
	}
	var warnings []string
	if !strings.HasSuffix(g.ID, dlq.RedriveSuffix) {
		warnings = []string{"Consumers that join it later begin where their auto.offset.reset says."}
	}
	warnings = append(warnings, usage.HarmOfDeletingGroups(c.Ctx, c.Client().Request, g.ID)...)
	c.DependOn("the %s group has the offsets %v", g.Type, g.Committed())
	what := fmt.Sprintf("%s with its offsets in %s.", g.ID, diagnose.Count(len(g.Committed()), "partition"))
	return &route.Plan{
		Summary: "Deletes " + what,
		Warning: strings.Join(warnings, " "),
		Command: diagnose.Command("group delete", g.ID),
		Done:    "Deleted " + what,
		Apply: func() error {
			deleted, err := c.Admin().DeleteGroup(c.Ctx, g.ID)
			if err != nil {
				return err
			}
			return deleted.Err
		},
	}, nil
}
