// SPDX-License-Identifier: Apache-2.0

package console

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"gregor/internal/client"
	"gregor/internal/client/admin"
	"gregor/internal/diagnose"
	"gregor/internal/security/acl"
)

// emptyGroup returns a group on which the person has a right, and refuses one that has members.
func (c *call) emptyGroup(id string, op acl.Operation) (*admin.Group, error) {
	if err := c.need(acl.Group, op, id); err != nil {
		return nil, err
	}
	g, err := admin.GroupWithLag(c.ctx, c.client(), id)
	if err != nil || g.Type == "" {
		return nil, cmp.Or(err, notFound("There is no group %.300s.", id))
	}
	var members []string
	for _, m := range g.Members {
		members = append(members, cmp.Or(m.Client, m.ID)+" on "+strings.TrimPrefix(m.Host, "/"))
	}
	if len(members) > 0 {
		return nil, fail(http.StatusConflict, "The group has %s: %s. Stop its consumers first.", diagnose.Count(len(members), "member"), diagnose.List(members))
	}
	return g, nil
}

func parsePosition(to string) (client.Start, error) {
	if offset, err := strconv.ParseUint(to, 10, 63); err == nil {
		return client.AtOffset(int64(offset)), nil
	}
	switch at, err := time.Parse(time.RFC3339, to); {
	case err == nil && at.Unix() >= 0:
		return client.Since(at), nil
	case to == "start":
		return client.AtStart(), nil
	case to == "end":
		return client.AtEnd(false), nil
	}
	return client.Start{}, invalid("%.50q is neither an offset nor a time since 1970.", to)
}

// seekGroup sets the offsets in all topics and partitions of a group, unless some are named.
func seekGroup(c *call, in struct{ Group, Topic, Partitions, To string }) (*plan, error) {
	position, badPosition := parsePosition(in.To)
	only, badPartitions := parseIDs("Partitions", in.Partitions)
	g, err := c.emptyGroup(in.Group, acl.Read)
	if err = cmp.Or(badPosition, badPartitions, err); err != nil {
		return nil, err
	}
	topics, command := g.Subscribed, diagnose.Command("group seek {} --to {} --execute", g.ID, in.To)
	if in.Topic != "" {
		topics, command = []string{in.Topic}, diagnose.Command("group seek {} --topic {} --to {} --execute", g.ID, in.Topic, in.To)
	}
	if len(topics) == 0 {
		return nil, invalid("The group has no offsets. Name a topic.")
	}
	if len(topics) == 1 { // the brokers' refusal does not tell which of several it concerns
		err = c.need(acl.Topic, acl.Read, topics[0])
	}
	target, badOffsets := admin.FindOffsets(c.ctx, c.admin(), position, topics)
	if err = cmp.Or(err, badOffsets); err != nil {
		return nil, err
	}
	if len(only) > 0 {
		command = "" // it cannot select partitions
		maps.DeleteFunc(target, func(p client.TopicPartition, _ int64) bool { return !slices.Contains(only, p.Partition) })
	}
	if len(target) == 0 {
		return nil, invalid("There are no such partitions.")
	}
	for _, at := range client.SortedPartitions(target) {
		if err := c.require(acl.Topic, acl.Read, at.Topic); err != nil {
			return nil, err
		}
	}
	p := seekPlan(g.Committed(), target)
	p.Command = command
	if g.Type == admin.ShareGroup {
		p.Warning = "The group forgets which records after the new offsets it has acknowledged."
	}
	p.apply = func() error { return admin.SetOffsets(c.ctx, c.client(), g.ID, g.Type == admin.ShareGroup, target) }
	return p, nil
}

func seekPlan(committed, target map[client.TopicPartition]int64) *plan {
	p := &plan{Columns: []string{"Partition", "Old offset", "New offset", "Effect"}, Done: "Moved the offsets."}
	var repeated, skipped int64
	for _, at := range client.SortedPartitions(target) {
		old, has := committed[at]
		was, effect := diagnose.Number(old), ""
		switch step := target[at] - old; {
		case !has:
			was = "none"
		case step < 0:
			repeated, effect = repeated-step, "repeats "+diagnose.Number(-step)
		case step > 0:
			skipped, effect = skipped+step, "skips "+diagnose.Number(step)
		}
		p.addRow(at, was, diagnose.Number(target[at]), effect)
	}
	p.Summary = fmt.Sprintf("The group will read %s again and skip %s.", diagnose.Count(repeated, "record"), diagnose.Number(skipped))
	return p
}

func deleteGroup(c *call, in groupName) (*plan, error) {
	g, err := c.emptyGroup(in.Group, acl.Delete)
	if err != nil {
		return nil, err
	}
	return &plan{
		Summary: fmt.Sprintf("Deletes %s with its offsets in %s.", g.ID, diagnose.Count(len(g.Committed()), "partition")),
		Warning: "Consumers that join it later begin where their auto.offset.reset says.", Command: diagnose.Command("group delete", g.ID), Done: "Deleted " + g.ID + ".",
		apply: func() error {
			deleted, err := c.admin().DeleteGroup(c.ctx, g.ID)
			return cmp.Or(err, deleted.Err)
		},
	}, nil
}
