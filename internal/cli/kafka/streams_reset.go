// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/javahash"
	"gregor/internal/cli/kafka/java"
	"gregor/internal/client"
	"gregor/internal/client/admin"
	"gregor/internal/client/streamsapp"
)

// streamsResetTool is kafka-streams-application-reset. Source: StreamsResetter.java.
//
// Differs from Kafka: it checks everything before it changes anything, notices the members of streams
// groups too, and removes no members in a dry run. It chooses the topics to delete as gregor streams reset does.
type streamsResetTool struct {
	*groupsTool
	input, intermediate, internal, force, oldConfig *java.Option
}

func newStreamsResetTool(e *Env) *streamsResetTool {
	t := &streamsResetTool{groupsTool: newGroupsTool(e)}
	t.current = t.positions
	o := java.NewOptions("Resets a stopped Kafka Streams application: sets the offsets of its input topics, and deletes its internal topics for good. Try --dry-run first. Afterwards delete the state directory of every instance.")
	t.o = o
	o.All = append(o.All, t.config, t.toOffset, t.toDatetime, t.byDuration, t.toEarliest, t.toLatest, t.fromFile, t.shift)
	t.group = o.Text("application-id", "id", "REQUIRED: The application.id.")
	t.server = o.Text("bootstrap-server", "server to connect to", "host:port of a broker, or several with commas between.").Default("localhost:9092")
	t.input = o.Text("input-topics", "list", "Topics whose offsets are reset, by default to the oldest record.")
	t.intermediate = o.Text("intermediate-topics", "list", "Deprecated. Topics that the application writes and reads; their offsets are set to the end.")
	t.internal = o.Text("internal-topics", "list", "Delete only these of the internal topics that --dry-run shows.")
	t.force = o.Flag("force", "Remove members whose sessions have not expired yet. All instances must be stopped.")
	t.dryRun = o.Flag("dry-run", "Show what would be done.")
	t.oldConfig = o.Text("config-file", "file name", "Deprecated: use --command-config.")
	return t
}

func runStreamsReset(ctx context.Context, e *Env, args []string) error {
	t := newStreamsResetTool(e)
	o := t.o
	if err := o.Start(e.Out, args); err != nil {
		return err
	}
	given := slices.DeleteFunc(t.scenarios(), func(s *java.Option) bool { return !s.Given })
	if len(given) == 0 {
		t.toEarliest.Given = true
		given = []*java.Option{t.toEarliest}
	}
	err := cmp.Or(o.Require(t.group), o.CheckRepeats(t.input, t.intermediate, t.internal),
		o.Exclude(given[0], given[1:]...), o.Exclude(t.oldConfig, t.config))
	if err != nil {
		return err
	}
	for _, s := range []*java.Option{t.input, t.intermediate, t.internal} {
		s.Values = strings.FieldsFunc(strings.Join(s.Values, ","), func(r rune) bool { return r == ',' || r == ' ' })
	}
	if t.oldConfig.Given {
		e.println("Option --config-file has been deprecated and will be removed in a future version. Use --command-config instead.")
	}
	if t.adm, t.cl, err = connect(e, cmp.Or(t.oldConfig.Value(), t.config.Value()), t.server.Value()); err != nil {
		return err
	}
	defer t.cl.Close()
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	if err := t.resetApplication(ctx, t.group.Value()); err != nil {
		return fmt.Errorf("ERROR: %w", err)
	}
	return nil
}

func (t *streamsResetTool) resetApplication(ctx context.Context, id string) error {
	_ = client.AwaitCoordinators(ctx, t.cl, client.GroupCoordinator, id) // the next request will tell what is wrong
	members, remove, err := t.activeMembers(ctx, id)
	switch {
	case err != nil:
		return err
	case len(members) > 0 && !t.force.Given:
		return fmt.Errorf("group '%s' is still active and has the members %s: stop all instances, then wait for their sessions to expire or use --force", id, java.List(members))
	}

	topics, err := t.adm.ListTopics(ctx)
	if err != nil {
		return client.RequestError(err, "listTopics")
	}
	internal, how, err := t.internalTopics(ctx, id, topics.Names())
	if err != nil {
		return err
	}

	if len(members) > 0 {
		t.env.println("Force deleting all active members in the group: " + id)
	}
	if t.dryRun.Given {
		t.env.println("----Dry run displays the actions which will be performed when running Streams Reset Tool----")
	}

	allFound := t.announceTopics(topics)
	plan, err := t.planOffsets(ctx, id)
	if err != nil {
		return err
	}
	if !t.dryRun.Given {
		for _, m := range members {
			if err := remove(m); err != nil && !errors.Is(err, kerr.UnknownMemberID) {
				return fmt.Errorf("removing member %s: %w", m, err)
			}
		}
		if err := streamsapp.Rewind(ctx, t.adm, id, plan.offsets, internal); err != nil {
			return err
		}
	}
	if len(plan.offsets) > 0 {
		t.env.println("Done.")
	}

	t.env.printf("Deleting %s internal topics %s\nDone.\n", how, java.List(internal))
	if !allFound {
		return &java.Exit{Status: 1}
	}
	return nil
}

// activeMembers returns the members of a streams group or a classic one, and how to remove one.
func (t *streamsResetTool) activeMembers(ctx context.Context, id string) (members []string, remove func(member string) error, err error) {
	g, err := streamsapp.Describe(ctx, t.cl, id, false)
	if errors.Is(err, kerr.GroupIDNotFound) || admin.IsUnsupported(err) {
		return t.classicMembers(ctx, id)
	}
	for _, m := range g.Members {
		members = append(members, m.MemberID)
	}
	return members, func(member string) error {
		req := &kmsg.StreamsGroupHeartbeatRequest{Group: id, MemberID: member, MemberEpoch: -1}
		return streamsapp.AtCoordinator(ctx, t.cl, id, req, func(resp *kmsg.StreamsGroupHeartbeatResponse) error {
			return client.CodeError(resp.ErrorCode, resp.ErrorMessage)
		})
	}, err
}

func (t *streamsResetTool) classicMembers(ctx context.Context, id string) (members []string, remove func(member string) error, err error) {
	groups, err := t.adm.DescribeGroups(ctx, id)
	if err != nil {
		return nil, nil, err
	}
	if err := groups[id].Err; err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return nil, nil, err
	}
	for _, m := range groups[id].Members {
		members = append(members, m.MemberID)
	}
	return members, func(member string) error {
		req := &kmsg.LeaveGroupRequest{Group: id, MemberID: member, Members: []kmsg.LeaveGroupRequestMember{{MemberID: member}}}
		resp, err := req.RequestWith(ctx, t.cl)
		if err != nil {
			return err
		}
		code := resp.ErrorCode
		for _, m := range resp.Members {
			code = cmp.Or(code, m.ErrorCode)
		}
		return client.CodeError(code, nil)
	}, nil
}

// internalTopics returns the topics to delete, and how they were chosen.
func (t *streamsResetTool) internalTopics(ctx context.Context, id string, all []string) (topics []string, how string, err error) {
	named := slices.DeleteFunc(javahash.Order(all, 16, javahash.String), func(topic string) bool {
		return !streamsapp.NamedAsInternal(topic, id) || slices.Contains(t.input.Values, topic) ||
			slices.Contains(t.intermediate.Values, topic)
	})
	spared, undeclared, err := t.doubtfulTopics(ctx, id, named)
	if err != nil {
		return nil, "", err
	}
	topics = slices.DeleteFunc(slices.Clone(named), func(topic string) bool {
		return spared[topic] != "" || slices.Contains(undeclared, topic)
	})

	if !t.internal.Given {
		for _, topic := range named {
			if !slices.Contains(topics, topic) {
				reason := cmp.Or(spared[topic], "the application's topology does not have it; --internal-topics deletes it")
				fmt.Fprintf(t.env.Err, "Topic %s is kept, because %s.\n", topic, reason)
			}
		}
		return topics, "inferred", nil
	}
	for _, topic := range t.internal.Values {
		if !slices.Contains(named, topic) || spared[topic] != "" {
			return nil, "", fmt.Errorf("%s in --internal-topics is not one of the application's internal topics, which are %s", topic, java.List(topics))
		}
	}
	return t.internal.Values, "specified", nil
}

// doubtfulTopics is given the topics that are named like internal ones. It returns the reasons why some are not the application's,
// and those that its topology lacks, if the broker has one. Those may be of an earlier topology, or of a group that has expired.
func (t *streamsResetTool) doubtfulTopics(
	ctx context.Context, id string, named []string,
) (spared map[string]string, undeclared []string, err error) {
	g, err := streamsapp.Describe(ctx, t.cl, id, false)
	if err != nil && !errors.Is(err, kerr.GroupIDNotFound) && !admin.IsUnsupported(err) {
		return nil, nil, err
	}
	owners, err := t.otherOwners(ctx, g, named)
	if err != nil {
		return nil, nil, err
	}
	committed, err := t.committed(ctx, id)
	if err != nil {
		return nil, nil, err
	}

	// An application commits no offsets in its own changelogs.
	input, declared := inputTopics(g), declaredTopics(g)
	for tp := range committed {
		if strings.HasSuffix(tp.Topic, "-changelog") && !slices.Contains(declared, tp.Topic) {
			input = append(input, tp.Topic)
		}
	}

	spared = map[string]string{}
	for _, topic := range named {
		switch {
		case slices.Contains(input, topic):
			spared[topic] = "it is an input of the application"
		case owners[topic] != "":
			spared[topic] = "it is named after the group " + owners[topic]
		case len(g.Topology.Subtopologies) > 0 && !slices.Contains(declared, topic):
			undeclared = append(undeclared, topic)
		}
	}
	return spared, undeclared, nil
}

// announceTopics prints the input and intermediate topics, and drops those that do not exist.
func (t *streamsResetTool) announceTopics(existing kadm.TopicDetails) (allFound bool) {
	if t.intermediate.Given {
		t.env.println("WARN: `--intermediate-topics` is deprecated and will be removed in a future release")
	}
	if len(t.input.Values) > 0 {
		t.env.println("Reset-offsets for input topics " + java.List(t.input.Values))
	}
	if len(t.intermediate.Values) > 0 {
		t.env.println("Seek-to-end for intermediate topics " + java.List(t.intermediate.Values))
	} else if len(t.input.Values) == 0 {
		t.env.println("No input or intermediate topics specified. Skipping seek.")
	}
	drop := func(s *java.Option, kind, label string) int {
		missing := slices.DeleteFunc(slices.Clone(s.Values), existing.Has)
		if len(missing) > 0 {
			t.env.println("Following " + kind + " topics are not found, skipping them" + label + strings.Join(missing, label))
		}
		s.Values = slices.DeleteFunc(s.Values, func(topic string) bool { return !existing.Has(topic) })
		return len(missing)
	}
	return drop(t.input, "input", "\nTopic: ")+drop(t.intermediate, "intermediate", "\nTopic:") == 0
}

// planOffsets decides and prints the new offsets.
func (t *streamsResetTool) planOffsets(ctx context.Context, id string) (plan groupOffsets, err error) {
	plan = groupOffsets{id, map[client.TopicPartition]int64{}}
	if len(t.input.Values) > 0 {
		t.topic = t.input
		if plan.offsets, err = t.planReset(ctx, id); err != nil {
			return plan, err
		}
		if err := t.checkFile(ctx, plan); err != nil {
			return plan, err
		}
		t.env.println("Following input topics offsets will be reset to (for consumer group " + id + ")")
		for _, tp := range plan.sorted() {
			t.env.printf("Topic: %s Partition: %d Offset: %d\n", tp.Topic, tp.Partition, plan.offsets[tp])
		}
	}
	if len(t.intermediate.Values) == 0 {
		return plan, nil
	}
	ends, err := t.endOffsets(ctx, t.intermediate.Values)
	t.env.println("Following intermediate topics offsets will be reset to end (for consumer group " + id + ")")
	for _, tp := range slices.SortedFunc(maps.Keys(ends), client.ComparePartitions) {
		if !slices.Contains(t.input.Values, tp.Topic) {
			plan.offsets[tp] = ends[tp].At
			t.env.println("Topic: " + tp.Topic)
		}
	}
	return plan, err
}

// checkFile refuses a plan from a file unless it has exactly the partitions of the input topics.
func (t *streamsResetTool) checkFile(ctx context.Context, plan groupOffsets) error {
	if !t.fromFile.Given {
		return nil
	}
	all, err := t.endOffsets(ctx, t.input.Values)
	if err == nil && !maps.EqualFunc(all, plan.offsets, func(kadm.Offset, int64) bool { return true }) {
		err = fmt.Errorf("%s must have an offset for each partition of the input topics, and no others", t.fromFile.Value())
	}
	return err
}

func (t *streamsResetTool) endOffsets(ctx context.Context, topics []string) (committedOffsets, error) {
	ends, err := t.adm.ListEndOffsets(ctx, topics...)
	all := committedOffsets{}
	ends.Offsets().Each(func(o kadm.Offset) { all[client.TopicPartition{Topic: o.Topic, Partition: o.Partition}] = o })
	return all, cmp.Or(err, ends.Error())
}

// positions are where --shift-by begins: at the committed offset, or else at the end.
func (t *streamsResetTool) positions(ctx context.Context, id string) (committedOffsets, error) {
	all, err := t.endOffsets(ctx, t.input.Values)
	if err != nil {
		return nil, err
	}
	committed, err := t.committed(ctx, id)
	maps.Copy(all, committed)
	return all, err
}
