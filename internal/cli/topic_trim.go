// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/cli/command"
	"gregor/internal/client"
	"gregor/internal/client/admin"
	"gregor/internal/client/position"
	"gregor/internal/client/retention"
	"gregor/internal/client/usage"
	"gregor/internal/diagnose"
)

// trim deletes the oldest records of a topic.
type trim struct {
	*command.Connection
	topic, before string
	position      position.Position
	partitions    []int32
	execute       bool
	// cuts are found once, so that a repeated attempt does not delete what was written since the first.
	cuts []cut
	// waiting are the chosen partitions whose leaders do not know their end. Only a trim of all records cuts them.
	waiting []int32
}

// cut moves the start of a partition.
type cut struct {
	Partition int32 `json:"partition"`
	Old       int64 `json:"old_start"`
	New       int64 `json:"new_start"` // It is atUnknownEnd until the leader has chosen it.
}

// atUnknownEnd is the offset of DeleteRecords that stands for the leader's high watermark.
const atUnknownEnd = -1

func topicTrim(c *command.Connection) *cobra.Command {
	t := &trim{Connection: c}
	cmd := &cobra.Command{
		Use: "trim TOPIC --before POSITION", Aliases: []string{"trim-prefix"}, Short: "delete the records before an offset or a time",
		Args: cobra.ExactArgs(1), ValidArgsFunction: c.CompleteTopics,
		Long: "Delete a topic's records before an offset or a time, or all of them with --before end. Without\n" +
			"--execute the changes are shown and not made.",
		Example: "  gregor topic trim orders --before 7d --execute\n  gregor topic trim orders --before 1200 --partition 0",
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			t.topic = args[0]
			t.position, err = command.ParsePosition("--before", t.before, time.Now(), false)
			if err != nil {
				return command.Usage(err)
			}
			return c.WithRequests(cmd.Context(), t.run)
		},
	}

	cmd.Flags().StringVar(&t.before, "before", "", command.PositionForms)
	cmd.Flags().Int32SliceVarP(&t.partitions, "partition", "p", nil, "partitions to trim, with commas between; by default, all partitions")
	cmd.Flags().BoolVar(&t.execute, "execute", false, "delete the records")
	command.CompleteFlag(cmd, "before", command.PositionWords...)
	_ = cmd.MarkFlagRequired("before")
	return cmd
}

func (t *trim) run(ctx context.Context, cl *kgo.Client) (err error) {
	a := kadm.NewClient(cl)
	if err := admin.CheckUnprotected(ctx, a, t.topic); err != nil {
		return err
	}
	if harm := readOwners(ctx, cl, t.topic)[t.topic].HarmOfLoss(t.topic); harm != "" {
		warn(t.Connection, harm)
	}

	// If the settings cannot be read, the brokers still refuse the trim itself.
	settings, unreadable := retention.ReadTopic(ctx, cl.Request, t.topic)
	if unreadable == nil && settings.RefusesTrim() {
		return t.stepsForCompacted(settings)
	}
	if t.cuts == nil {
		t.cuts, err = t.findCuts(ctx, a)
	}
	if err != nil {
		return err
	}

	deletes := slices.ContainsFunc(t.cuts, func(c cut) bool { return c.New > c.Old || c.New == atUnknownEnd })
	if harm := settings.HarmOfTrimming(); harm != "" && deletes {
		warn(t.Connection, harm)
	}
	deleted := map[int32]retention.Extent{}
	for _, c := range t.cuts {
		deleted[c.Partition] = retention.Extent{Start: c.Old, End: max(c.New, c.Old)}
		if c.New == atUnknownEnd {
			warn(t.Connection, fmt.Sprintf("the end of partition %d is not known, so the trim deletes all that its leader has committed "+
				"at that moment, including records that groups have not finished", c.Partition))
		}
	}
	if harm := usage.HarmOfTrimming(usage.ReadNamedGroups(ctx, cl, t.topic, settings.Groups()), deleted); harm != "" {
		warn(t.Connection, command.EscapeControls(harm))
	}
	if _, isTime := t.position.AsTime(); isTime {
		fmt.Fprintln(t.Env.Err, "note:", retention.TrimStopsEarly)
	}
	if !t.execute {
		fmt.Fprintln(t.Env.Err, "nothing is changed without --execute")
	} else if err := t.deleteRecords(ctx, a); err != nil {
		return err
	}
	if deletes {
		fmt.Fprintln(t.Env.Err, "note:", retention.TrimKeepsSpace)
	}

	var rows [][]any
	for _, c := range t.cuts {
		if c.New == atUnknownEnd {
			rows = append(rows, []any{c.Partition, c.Old, "its end", "all"})
			continue
		}
		rows = append(rows, []any{c.Partition, c.Old, c.New, c.New - c.Old})
	}
	result := map[string]any{"topic": t.topic, "executed": t.execute, "partitions": t.cuts}
	if err := t.PrintTable(result, []string{"partition", "old start", "new start", "offsets"}, rows); err != nil || t.waiting == nil {
		return err
	}
	return fmt.Errorf("partition %s is left out, because its leader does not know its end yet (see gregor cluster status). "+
		"Only --before end can trim it now", command.JoinIDs(t.waiting))
}

// stepsForCompacted returns an error with the commands that trim a compacted topic. A topic of the
// coordinators gets no commands, because they would erase the coordinators' state.
func (t *trim) stepsForCompacted(settings retention.Topic) error {
	if harm := usage.HarmOfLosingRecords(t.topic); harm != "" {
		return fmt.Errorf("%s is compacted, and cannot be trimmed. %s If it is too large, check that compaction runs (gregor doctor)",
			t.topic, harm)
	}

	allow, restore := settings.TrimSteps()
	again := diagnose.Command("topic trim {} --before {}", t.topic, t.before)
	if t.partitions != nil {
		again += " --partition " + command.JoinIDs(t.partitions)
	}
	return fmt.Errorf("%s is compacted, and its cleanup.policy must include delete for a trim. These commands trim it, and restore its settings:\n"+
		"  gregor config set %s %s\n  %s --execute\n  gregor config set %s %s",
		t.topic, configName(t.topic), allow, again, configName(t.topic), restore)
}

func (t *trim) findCuts(ctx context.Context, a *kadm.Client) (cuts []cut, _ error) {
	starts, err := admin.FindOffsets(ctx, a, client.AtStart(), []string{t.topic})
	if err != nil {
		return nil, err
	}
	for _, p := range t.partitions {
		if p < 0 || int(p) >= len(starts) {
			return nil, fmt.Errorf("%s has no partition %d (see gregor topic show)", t.topic, p)
		}
	}

	chosen := slices.DeleteFunc(client.SortedPartitions(starts), func(tp client.TopicPartition) bool {
		return t.partitions != nil && !slices.Contains(t.partitions, tp.Partition)
	})
	targets, err := t.position.ListChosen(ctx, a, chosen)
	if err != nil {
		return nil, err
	}

	cuts, t.waiting = []cut{}, nil
	for _, tp := range chosen {
		_, isKnown := targets[tp]
		if !isKnown && t.position.Offset == client.AtEnd(false).Offset {
			cuts = append(cuts, cut{tp.Partition, starts[tp], atUnknownEnd})
			continue
		}
		if !isKnown {
			t.waiting = append(t.waiting, tp.Partition)
			continue
		}

		// A mistyped offset, or a time in milliseconds, must not empty the partition.
		if offset, isOffset := t.position.AsOffset(); isOffset && offset > targets[tp] {
			return nil, fmt.Errorf("partition %d ends at offset %d; choose partitions with --partition, or all records with --before end",
				tp.Partition, targets[tp])
		}
		cuts = append(cuts, cut{tp.Partition, starts[tp], max(starts[tp], targets[tp])})
	}
	return cuts, nil
}

func (t *trim) deleteRecords(ctx context.Context, a *kadm.Client) error {
	known, unknown := kadm.Offsets{}, kadm.Offsets{}
	for _, c := range t.cuts {
		if c.New == atUnknownEnd {
			unknown.AddOffset(t.topic, c.Partition, c.New, -1)
		} else {
			known.AddOffset(t.topic, c.Partition, c.New, -1)
		}
	}
	if err := t.send(ctx, a, known); err != nil || len(unknown) == 0 {
		return err
	}

	// A repeated request would also delete what was written since the first, so neither the client nor the command repeats it.
	once, err := t.NewClient(kgo.RequestRetries(0))
	if err != nil {
		return err
	}
	defer once.Close()
	if err := t.send(ctx, kadm.NewClient(once), unknown); err != nil {
		return errors.New(err.Error() + ". The partitions with an unknown end may have been trimmed; check them with gregor topic show")
	}
	return nil
}

// send deletes the records before the offsets, and notes the starts that the leaders have chosen.
func (t *trim) send(ctx context.Context, a *kadm.Client, offsets kadm.Offsets) error {
	results, err := a.DeleteRecords(ctx, offsets)
	if err != nil {
		return err
	}

	for _, r := range results.Sorted() {
		if errors.Is(r.Err, kerr.PolicyViolation) {
			return fmt.Errorf("the brokers do not allow trimming %s; its cleanup.policy must include delete, and it must not be protected", t.topic)
		}
		if r.Err != nil {
			return fmt.Errorf("partition %d: %w Other partitions may have been trimmed", r.Partition, client.WithMessage(r.Err, nil))
		}
	}
	for i, c := range t.cuts {
		if r, isAnswered := results.Lookup(t.topic, c.Partition); isAnswered && c.New == atUnknownEnd {
			t.cuts[i].New = r.LowWatermark
		}
	}
	return nil
}
