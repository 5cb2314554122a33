// SPDX-License-Identifier: Apache-2.0

package group

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/cli/command"
	"gregor/internal/client"
	"gregor/internal/client/admin"
)

// seek sets the offsets of a group.
type seek struct {
	*command.Connection
	group          string
	to             client.Start
	names          []string // of topics
	share, execute bool
}

func groupSeek(c *command.Connection) *cobra.Command {
	s := &seek{Connection: c}
	var to string
	cmd := &cobra.Command{
		Use: "seek GROUP", Aliases: []string{"reset-offsets"}, Short: "set the offsets of a group without members",
		Args: cobra.ExactArgs(1), ValidArgsFunction: c.CompleteGroups,
		Long: "Set a group's offsets to the start or the end, to an offset or to a time. Without --execute\nthe changes are shown and not made.\n\n" +
			"A share group forgets which records after the new offset it has acknowledged.",
		Example: "  gregor group seek billing --to 1h --execute\n  gregor group seek billing --to start --topic orders",
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			s.group = args[0]
			if s.to, err = command.ParseStart("--to", to, time.Now()); err != nil {
				return command.Usage(err)
			}
			return c.WithRequests(cmd.Context(), s.run)
		},
	}
	cmd.Flags().StringVar(&to, "to", "", command.PositionForms)
	command.CompleteFlag(cmd, "to", command.PositionWords...)
	cmd.Flags().StringArrayVarP(&s.names, "topic", "t", nil, "topic to set offsets in, default all of the group's; may be repeated")
	cmd.Flags().BoolVar(&s.share, "share", false, "create the group as a share group if it does not exist")
	cmd.Flags().BoolVar(&s.execute, "execute", false, "make the changes")
	_ = cmd.MarkFlagRequired("to")
	_ = cmd.RegisterFlagCompletionFunc("topic", c.CompleteTopics)
	return cmd
}

func (s *seek) run(ctx context.Context, cl *kgo.Client) error {
	g, err := admin.GroupWithLag(ctx, cl, s.group)
	if err == nil && s.share {
		err = g.CheckShare()
	}
	if err != nil {
		return err
	}
	have, names := g.Committed(), s.names
	if len(names) == 0 {
		names = client.TopicsOf(client.SortedPartitions(have))
	}
	if len(names) == 0 {
		return fmt.Errorf("%s has no offsets: specify topics with --topic", s.group)
	}
	a := kadm.NewClient(cl)
	target, err := admin.FindOffsets(ctx, a, s.to, names)
	if err != nil {
		return err
	}
	switch {
	case !s.execute:
		fmt.Fprintln(s.Env.Err, "nothing is changed without --execute")
	case len(g.Members) > 0:
		err = fmt.Errorf("%s has %s: stop its consumers first", s.group, command.Counted(len(g.Members), "member", "members"))
	default:
		err = admin.SetOffsets(ctx, cl, s.group, s.share || g.Type == admin.ShareGroup, target)
	}
	if err != nil {
		return err
	}
	return s.print(have, target, map[string]any{"group": s.group})
}

// print shows the changes of offsets. With --json it adds them to result.
func (s *seek) print(have, target map[client.TopicPartition]int64, result map[string]any) error {
	type row struct {
		Topic     string `json:"topic"`
		Partition int32  `json:"partition"`
		Old       int64  `json:"old"`
		New       int64  `json:"new"`
	}
	list := []row{}
	rows := [][]any{}
	for _, tp := range client.SortedPartitions(target) {
		r := row{Topic: tp.Topic, Partition: tp.Partition, Old: -1, New: target[tp]}
		effect := ""
		if old, ok := have[tp]; ok {
			r.Old = old
			if r.New < old {
				effect = fmt.Sprintf("repeats %d", old-r.New)
			} else if r.New > old {
				effect = fmt.Sprintf("skips %d", r.New-old)
			}
		}
		list = append(list, r)
		rows = append(rows, []any{r.Topic, r.Partition, r.Old, r.New, effect})
	}
	result["executed"], result["partitions"] = s.execute, list
	return s.PrintTable(result, []string{"topic", "partition", "old", "new", "effect"}, rows)
}
