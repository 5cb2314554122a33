// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/cli/kafka/java"
	"gregor/internal/client"
	"gregor/internal/client/usage"
)

// shareGroupsTool is kafka-share-groups (ShareGroupCommand.java). Its options are a part of those of
// kafka-consumer-groups.
type shareGroupsTool struct{ *groupsTool }

func runShareGroups(ctx context.Context, e *Env, args []string) error {
	t := shareGroupsTool{newGroupsTool(e)}
	t.noun, t.current = "share", t.startOffsets
	t.o.Remove(t.byDuration, t.shift, t.kind, t.regex)
	t.o.About = "Lists and describes share groups, deletes them, and resets or deletes their offsets."
	t.server.About = "REQUIRED: host:port of a broker, or several with commas between."
	t.topic.About = "A topic whose offsets are reset or deleted; for a reset also partitions, as topic:0,1,2. May be repeated."
	t.reset.About = "Set a group's start offsets, with --execute or --dry-run. Either --from-file, or --all-topics or --topic with one of --to-datetime, --to-earliest, --to-latest, --to-current, --to-offset."
	late, err := t.parse(args)
	if err != nil {
		return err
	}
	if err := cmp.Or(t.o.Exclude(t.remove, t.allTopics), t.checkReset()); err != nil {
		return err
	}
	if late == nil && (t.reset.Given || t.deleteOffsets.Given) {
		late = t.o.CheckRepeats(t.topic)
	}
	return t.run(ctx, late, t)
}

func (t shareGroupsTool) checkReset() error {
	if !t.reset.Given {
		return nil
	}
	return cmp.Or(t.o.RequireOneOf(t.execute, t.dryRun), t.o.Require(t.group), t.o.RequireOneOf(t.topic, t.allTopics, t.fromFile),
		t.o.RequireOneOf(t.toOffset, t.toDatetime, t.toEarliest, t.toLatest, t.toCurrent, t.fromFile))
}

func (t shareGroupsTool) shareGroups(ctx context.Context, states []string) ([]listedGroup, error) {
	return listGroups(ctx, t.cl, states, []string{"Share"}, func(g listedGroup) bool { return g.ProtocolType == "share" })
}

// selected returns the ids of --group or --all-groups, sorted.
func (t shareGroupsTool) selected(ctx context.Context) ([]string, error) {
	ids := slices.Clone(t.group.Values)
	if t.allGroups.Given {
		groups, err := t.shareGroups(ctx, nil)
		if err != nil {
			return nil, err
		}
		for _, g := range groups {
			ids = append(ids, g.Group)
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids), nil
}

func (t shareGroupsTool) doList(ctx context.Context) error {
	states, err := t.listed(t.state, map[string]string{"stable": "Stable", "dead": "Dead", "empty": "Empty"}, "state")
	if err != nil {
		return err
	}
	groups, err := t.shareGroups(ctx, states)
	if err != nil {
		return err
	}
	width := 15
	for _, g := range groups {
		width = max(width, len(g.Group))
	}
	if t.state.Given {
		t.env.printf("%-*s STATE\n", width, "GROUP")
	}
	for _, g := range groups {
		if t.state.Given {
			t.env.printf("%-*s %s\n", width, g.Group, g.GroupState)
		} else {
			t.env.println(g.Group)
		}
	}
	return nil
}

func (t shareGroupsTool) doDelete(ctx context.Context) error {
	ids, err := t.selected(ctx)
	if err != nil {
		return err
	}
	groups, err := t.shareGroups(ctx, nil)
	if err != nil {
		return err
	}
	refused := map[string]string{}
	for _, id := range ids {
		switch i := slices.IndexFunc(groups, func(g listedGroup) bool { return g.Group == id }); {
		case i < 0:
			refused[id] = java.ExceptionText(&client.Error{Err: kerr.GroupIDNotFound, Text: "Group '" + id + "' is not a share group."})
		case groups[i].GroupState != "Empty":
			refused[id] = java.ExceptionText(&client.Error{Err: kerr.NonEmptyGroup, Text: "Share group '" + id + "' is not EMPTY."})
		}
	}
	t.deleteGroups(ctx, ids, refused)
	return nil
}

// startOffsets returns the partitions of a group. Offsets that are not chosen yet are -1.
func (t shareGroupsTool) startOffsets(ctx context.Context, group string) (committedOffsets, error) {
	described, err := t.describeOffsets(ctx, group)
	offsets := committedOffsets{}
	for tp, o := range described {
		offsets[tp] = kadm.Offset{At: o.StartOffset}
	}
	return offsets, err
}

func (t shareGroupsTool) doReset(ctx context.Context) error {
	id := t.group.Value()
	switch g, err := t.describeGroup(ctx, id); {
	case errors.Is(err, kerr.GroupIDNotFound):
	case err != nil:
		return java.Failf("%s", err)
	case g.GroupState != "Empty" && g.GroupState != "Dead":
		return java.Failf("Share group '%s' is not empty.", id)
	}
	offsets, err := t.planReset(ctx, id)
	if err != nil {
		return err
	}
	if len(offsets) == 0 {
		t.printReset(nil)
		return nil
	}
	if t.execute.Given {
		if err := client.AlterShareOffsets(ctx, t.cl, id, offsets); err != nil {
			// Differs from Kafka: all partitions are listed, also if only some have failed.
			return fmt.Errorf("%w Failed altering group offsets for the following partitions: %s",
				client.RequestError(err, "alterShareGroupOffsets"), java.List(groupOffsets{id, offsets}.sorted()))
		}
	}
	t.printReset([]groupOffsets{{id, offsets}})
	return nil
}

func (t shareGroupsTool) doDeleteOffsets(ctx context.Context) error {
	topics := slices.Compact(slices.Sorted(slices.Values(t.topic.Values)))
	req := kmsg.NewPtrDeleteShareGroupOffsetsRequest()
	req.GroupID = t.group.Value()
	for _, topic := range topics {
		req.Topics = append(req.Topics, kmsg.DeleteShareGroupOffsetsRequestTopic{Topic: topic})
	}
	failed := map[string]error{}
	var first error
	whole := client.Retry(ctx, func() error {
		resp, err := req.RequestWith(ctx, t.cl)
		if err != nil {
			return client.RequestError(err, "deleteShareGroupOffsets")
		}
		for _, rt := range resp.Topics {
			failed[rt.Topic] = client.CodeError(rt.ErrorCode, rt.ErrorMessage)
			first = cmp.Or(first, failed[rt.Topic])
		}
		return client.CodeError(resp.ErrorCode, resp.ErrorMessage)
	})
	switch err := cmp.Or(whole, first); {
	case err == nil, errors.Is(err, kerr.TopicAuthorizationFailed), errors.Is(err, kerr.UnknownTopicOrPartition):
	case errors.Is(err, kerr.InvalidGroupID), errors.Is(err, kerr.GroupIDNotFound),
		errors.Is(err, kerr.GroupAuthorizationFailed), errors.Is(err, kerr.NonEmptyGroup):
		t.problem(err.Error())
	default:
		t.problem("Encounter some unknown error: " + java.ExceptionText(err))
	}
	if whole == nil {
		deleted := slices.DeleteFunc(slices.Clone(topics), func(topic string) bool { return failed[topic] != nil })
		t.warn(usage.HarmOfDeletingOffsets(ctx, t.cl.Request, req.GroupID, deleted))
	}
	var rows [][]any
	for _, topic := range topics {
		status := "Successful"
		if err := cmp.Or(whole, failed[topic]); err != nil {
			status = "Error: " + err.Error()
		}
		rows = append(rows, []any{topic, status})
	}
	t.printTable([]shareColumn{{"TOPIC", 15, growing}, {"STATUS", 0, fixed}}, rows)
	return nil
}
