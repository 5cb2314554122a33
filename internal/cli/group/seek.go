// SPDX-License-Identifier: Apache-2.0

package group

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/plural"
	"gregor/internal/cli/command"
	"gregor/internal/client"
	"gregor/internal/client/admin"
	"gregor/internal/client/position"
	"gregor/internal/client/usage"
)

// seek sets the offsets of a group.
type seek struct {
	*command.Connection
	selection
	group                 string
	share, force, execute bool
	namesType             bool // --share is given, with either value.

	// The new offsets come from fromFile, from fromGroup, from by if relative is set, and otherwise from to.
	fromFile  *offsetsFile
	fromGroup string
	relative  bool
	by        int64
	to        position.Position
}

func groupSeek(c *command.Connection) *cobra.Command {
	s := &seek{Connection: c}
	var to, file string
	cmd := &cobra.Command{
		Use: "seek GROUP", Aliases: []string{"reset-offsets"}, Short: "set the offsets of a group without members",
		Args: seekArguments, ValidArgsFunction: c.CompleteGroups,
		Long: "Set a group's offsets to a position or to those of another group (--to), move them forward or back (--by),\n" +
			"or import them (--file). Without --execute the changes are shown and not made.\n\n" +
			"A file is the output of gregor group show --json, or has rows of topic,partition,offset.\n" +
			"A time without a zone is in this machine's zone.\n" +
			"A share group forgets which records after the new offset it has acknowledged.",
		Example: "  gregor group seek billing --to 1h --execute\n  gregor group seek billing --to start --topic orders\n" +
			"  gregor group seek billing --to 'yesterday 9:00'\n  gregor group seek billing --topic orders --partition 1 --by 1\n" +
			"  gregor group seek billing-v2 --to group:billing\n" +
			"  gregor group show billing --json > offsets.json && gregor group seek billing --file offsets.json",
		RunE: func(cmd *cobra.Command, args []string) error {
			s.group = args[0]
			s.namesType = cmd.Flags().Changed("share")
			if err := s.readSource(cmd, to, file); err != nil {
				return err
			}
			return s.run(cmd.Context())
		},
	}

	f := cmd.Flags()
	f.StringVar(&to, "to", "", command.PositionForms+"; or group:NAME for the offsets of another group")
	command.CompleteFlag(cmd, "to", command.PositionWords...)
	f.Int64Var(&s.by, "by", 0, "move each offset by so many: 1 skips one record, and -10 repeats ten")
	f.StringVar(&file, "file", "", "file with the offsets, or - for standard input")
	f.StringArrayVarP(&s.topics, "topic", "t", nil, "topic to set offsets in, default all of the group's; may be repeated")
	f.Int32SliceVarP(&s.partitions, "partition", "p", nil, "partitions to set offsets in, default all")
	f.BoolVar(&s.share, "share", false, "create the group as a share group if it does not exist; by default a copy or a JSON file keeps its type")
	f.BoolVar(&s.force, "force", false, forceHelp)
	f.BoolVar(&s.execute, "execute", false, "make the changes")
	_ = cmd.RegisterFlagCompletionFunc("topic", c.CompleteTopics)
	return cmd
}

// seekArguments recognizes a time whose quotes are missing.
func seekArguments(cmd *cobra.Command, args []string) error {
	if len(args) == 2 {
		joined := cmd.Flag("to").Value.String() + " " + args[1]
		if _, isTime := position.Parse(joined, time.Now(), false); isTime {
			return command.Usagef("put the time in quotes: --to '%s'", joined)
		}
	}
	return cobra.ExactArgs(1)(cmd, args)
}

// readSource reads the one flag that says where the new offsets come from.
func (s *seek) readSource(cmd *cobra.Command, to, file string) (err error) {
	if err := command.CheckExclusions(cmd, [][]string{{"to", "by", "file"}, {"by", "file"}}); err != nil {
		return err
	}
	if err := command.CheckNotEmpty(cmd, "file"); err != nil {
		return err
	}

	source, isGroup := strings.CutPrefix(to, "group:")
	s.relative = cmd.Flags().Changed("by")
	switch {
	case s.relative:
		s.by = min(s.by, math.MaxInt64/2) // The sum with an offset must not overflow.
	case file != "":
		s.fromFile, err = readOffsetsFile(file, s.Env.In, s.group)
	case !cmd.Flags().Changed("to"):
		err = command.Usagef("say where the offsets go, with --to, --by or --file (see %s --help)", cmd.CommandPath())
	case isGroup && source != "":
		s.fromGroup = source
	case position.LooksRelative(to):
		err = command.Usagef("--to %s: a position has no sign. To move forward or back by a number of records, use --by, "+
			"as in --topic orders --partition 0 --by 1", command.EscapeControls(to))
	default:
		err = s.readPosition(to)
	}
	return err
}

// readPosition says which time it has understood, because the zone of this machine need not be that of the user.
func (s *seek) readPosition(text string) (err error) {
	now := time.Now()
	if s.to, err = command.ParsePosition("--to", text, now, false); err != nil {
		return command.Usage(err)
	}

	if at, isTime := s.to.AsTime(); isTime {
		future := ""
		if at.After(now) {
			future = ", which is in the future"
		}
		fmt.Fprintf(s.Env.Err, "--to %s is %s%s\n", text, position.TimeText(at), future)
	}
	return nil
}

// run repeats the planning and the commit apart. Otherwise a commit whose response is lost would move the offsets twice with --by.
func (s *seek) run(ctx context.Context) error {
	var g *admin.Group
	var p *seekPlan
	prepare := func(ctx context.Context, cl *kgo.Client) (err error) {
		g, err = admin.GroupWithLag(ctx, cl, s.group)
		if err == nil && s.share {
			err = g.CheckShare()
		}
		if err == nil {
			p, err = s.plan(ctx, cl, g)
		}
		return err
	}
	if err := s.WithRequests(ctx, prepare); err != nil {
		return err
	}

	if s.execute && len(g.Members) > 0 {
		if !s.force {
			return fmt.Errorf("%s has %s: stop its consumers first, or add --force to remove stuck members",
				s.group, plural.Count(len(g.Members), "member"))
		}
		err := s.WithRequests(ctx, func(ctx context.Context, cl *kgo.Client) error {
			if err := removeMembers(ctx, s.Connection, cl, g, g.Members); err != nil {
				return err
			}
			return prepare(ctx, cl) // The members may have committed since the first plan.
		})
		if err != nil {
			return err
		}
	}

	for _, note := range p.notes {
		fmt.Fprintln(s.Env.Err, note)
	}
	if !s.execute {
		s.notePlanOnly(g)
	} else if err := s.commit(ctx, g.Committed(), p); err != nil {
		return err
	}
	return s.print(g, p.target, map[string]any{"group": s.group})
}

func (s *seek) notePlanOnly(g *admin.Group) {
	if s.force {
		for _, m := range g.Members {
			fmt.Fprintln(s.Env.Err, "would remove the member", memberText(m))
		}
	}
	fmt.Fprintln(s.Env.Err, "nothing is changed without --execute")
}

// commit reads the offsets again after a failure, because a coordinator may accept some partitions and refuse others.
func (s *seek) commit(ctx context.Context, before offsets, p *seekPlan) error {
	failure := s.WithRequests(ctx, func(ctx context.Context, cl *kgo.Client) error {
		err := admin.SetOffsets(ctx, cl, s.group, p.share, p.target)
		if errors.Is(err, kerr.UnknownMemberID) || errors.Is(err, kerr.NonEmptyGroup) {
			return fmt.Errorf("a consumer has joined %s; stop it first", s.group)
		}
		return err
	})
	if failure == nil {
		return nil
	}

	var after *admin.Group
	check, cancel := context.WithTimeout(context.WithoutCancel(ctx), command.RequestTimeout)
	defer cancel()
	err := s.Quiet().WithRequests(check, func(ctx context.Context, cl *kgo.Client) (err error) {
		after, err = admin.GroupWithLag(ctx, cl, s.group)
		return err
	})
	if err != nil {
		return fmt.Errorf("%w\nit is unknown whether offsets were changed; see gregor group show", failure)
	}
	return fmt.Errorf("%w\n%s", failure, changedOffsetsText(before, after.Committed(), p.target))
}

// changedOffsetsText names the partitions that have reached their targets.
func changedOffsetsText(before, after, target offsets) string {
	var changed []string
	for _, tp := range client.SortedPartitions(target) {
		old, had := before[tp]
		if now, has := after[tp]; !has || now != target[tp] || (had && old == now) {
			continue
		}
		if had {
			changed = append(changed, fmt.Sprintf("%s from %d to %d", tp, old, target[tp]))
		} else {
			changed = append(changed, fmt.Sprintf("%s to %d", tp, target[tp]))
		}
	}

	if len(changed) == 0 {
		return "no offset was changed"
	}
	return "these offsets were changed all the same: " + strings.Join(changed, ", ")
}

// print shows the changes of offsets. With --json it adds them to result.
func (s *seek) print(g *admin.Group, target offsets, result map[string]any) error {
	type row struct {
		Topic     string `json:"topic"`
		Partition int32  `json:"partition"`
		Old       int64  `json:"old"`
		New       int64  `json:"new"`
	}
	have := map[client.TopicPartition]admin.PartitionLag{}
	for _, p := range g.Partitions {
		have[p.TopicPartition] = p
	}

	list := []row{}
	rows := [][]any{}
	for _, tp := range client.SortedPartitions(target) {
		r := row{Topic: tp.Topic, Partition: tp.Partition, Old: -1, New: target[tp]}
		effect := ""
		if old, ok := have[tp]; ok && old.Committed >= 0 {
			r.Old = old.Committed
			if step := usage.SeekStep(r.Old, r.New, old.Start, old.End); step < 0 {
				effect = fmt.Sprintf("repeats %d", -step)
			} else if step > 0 {
				effect = fmt.Sprintf("skips %d", step)
			}
		}
		list = append(list, r)
		rows = append(rows, []any{r.Topic, r.Partition, r.Old, r.New, effect})
	}
	if at, isTime := s.to.AsTime(); isTime {
		result["time"] = at.Format(time.RFC3339Nano)
	}
	result["executed"], result["partitions"] = s.execute, list
	return s.PrintTable(result, []string{"topic", "partition", "old", "new", "effect"}, rows)
}
