// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/bytesize"
	"gregor/internal/base/plural"
	"gregor/internal/cli/command"
	"gregor/internal/client/topicowner"
	"gregor/internal/client/usage"
)

type topicRow struct {
	Topic      string `json:"topic"`
	Partitions int    `json:"partitions"`
	Replicas   int    `json:"replicas"`
	// Records is an upper bound, unless RecordsIncomplete says that it lacks some partitions.
	Records           int64 `json:"records"`
	RecordsIncomplete bool  `json:"records_incomplete"`
	Internal          bool  `json:"internal"`
	topicFigures
	Groups           []string `json:"groups"`
	GroupsIncomplete bool     `json:"groups_incomplete"`
	// Owner is null unless a service or a Streams application keeps its state in the topic.
	Owner *topicowner.Owner `json:"owner"`
	// Compacted is null if the topic's settings cannot be read.
	Compacted *bool `json:"compacted"`
}

// topicFigures are null where they are unknown. LastWrite is null without records too.
type topicFigures struct {
	Size      *int64     `json:"size"`
	LastWrite *time.Time `json:"newest_timestamp"`
}

func figuresOf(t usage.Totals) (f topicFigures) {
	if t.Size >= 0 {
		f.Size = &t.Size
	}
	// JSON has no form for a later time, and a producer can choose any timestamp.
	if last := time.UnixMilli(t.LastWrite).UTC(); t.LastWrite >= 0 && last.Year() <= 9999 {
		f.LastWrite = &last
	}
	return f
}

// upperBoundHeader marks the whole column, so that its cells stay plain numbers for scripts. No number but 0 is certain to be exact,
// because only reading the records shows whether a transaction has written to a partition.
const upperBoundHeader = "records (at most)"

// timestampHeader does not say "last write", because a topic that was just filled with copied records has only old timestamps.
const timestampHeader = "newest timestamp"

const unknownCell = "unknown"

func topicList(c *command.Connection) *cobra.Command {
	var internal bool
	cmd := &cobra.Command{
		Use: "list", Aliases: []string{"ls"}, Short: "list topics with their sizes, newest timestamps and groups", Args: cobra.NoArgs,
		Long: "List the topics. RECORDS counts offsets, so compaction and transactions leave fewer records; gregor\n" +
			"topic show --scan counts exactly. SIZE is that of one copy on the brokers' disks, which includes\n" +
			"trimmed records until their whole segment is deleted. NEWEST TIMESTAMP is the time of the last write,\n" +
			"unless producers send other timestamps, as a copy does. GROUPS counts the groups that subscribe to\n" +
			"the topic or have offsets in it. Services and Streams applications read their own topics without a\n" +
			"group, so notes on standard error name these owners.\n" +
			"SIZE and GROUPS need Describe on the cluster, and GROUPS needs Describe on the groups.",
		Example: "  gregor topic list\n  gregor topic list --json | jq '.[].topic'",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return c.WithRequests(cmd.Context(), func(ctx context.Context, cl *kgo.Client) error {
				a := kadm.NewClient(cl)
				described, err := a.ListTopicsWithInternal(ctx)
				if err != nil {
					return err
				}
				if !internal {
					described.FilterInternal()
				}
				topics, err := usage.Read(ctx, a, described)
				if err != nil {
					return err
				}

				usage.AddDetails(ctx, cl, topics)
				usage.DropAddedReplicas(ctx, a, described)
				return printTopics(ctx, c, cl, described, topics)
			})
		},
	}

	cmd.Flags().BoolVarP(&internal, "internal", "i", false, "include internal topics")
	return cmd
}

func printTopics(ctx context.Context, c *command.Connection, cl *kgo.Client, described kadm.TopicDetails, topics []*usage.Topic) error {
	owners := readOwners(ctx, cl, described.Names()...)
	var policies map[string]string
	if c.JSON {
		policies = topicowner.CleanupPolicies(ctx, cl, described.Names())
	}

	list, rows, unlisted := []topicRow{}, [][]any{}, 0
	for _, t := range topics {
		total := usage.Total(t.Partitions...)
		r := topicRow{
			Topic: t.Name, Partitions: len(t.Partitions), Replicas: usage.Replicas(described[t.Name]), Internal: t.Internal,
			Records: total.Offsets, RecordsIncomplete: total.Unlisted > 0, topicFigures: figuresOf(total),
			Groups: []string{}, GroupsIncomplete: !t.ReadersComplete, Owner: owners[t.Name],
		}
		if policy, isKnown := policies[t.Name]; isKnown {
			r.Compacted = new(strings.Contains(policy, "compact"))
		}
		for _, reader := range t.Readers {
			r.Groups = append(r.Groups, reader.Group)
		}

		unlisted += total.Unlisted
		list = append(list, r)
		rows = append(rows, []any{
			r.Topic, r.Partitions, r.Replicas, recordsCell(total), sizeCell(total), lastWriteCell(total), groupsCell(t),
		})
	}

	reportUnknownOffsets(c, unlisted)
	if !c.JSON {
		defer reportOwners(c, owners)
	}
	return c.PrintTable(list, []string{"topic", "partitions", "replicas", upperBoundHeader, "size", timestampHeader, "groups"}, rows)
}

func reportUnknownOffsets(c *command.Connection, partitions int) {
	if partitions > 0 {
		fmt.Fprintf(c.Env.Err, "the offsets of %s are not known: gregor cluster status shows the partitions without a leader\n", plural.Count(partitions, "partition"))
	}
}

// recordsCell returns a number where it can, because a table aligns a column of numbers to the right.
func recordsCell(t usage.Totals) any {
	if t.Unlisted > 0 {
		return unknownCell
	}
	return t.Offsets
}

func sizeCell(t usage.Totals) string {
	if t.Size < 0 {
		return unknownCell
	}
	return bytesize.Text(t.Size)
}

func lastWriteCell(t usage.Totals) string {
	switch {
	case t.NeverWritten:
		return "never"
	case t.Empty:
		return "no records left"
	case t.LastWrite < 0:
		return unknownCell
	}
	return timeCell(time.UnixMilli(t.LastWrite))
}

// timeCell is local, and in the form that --from takes.
func timeCell(t time.Time) string { return t.Local().Format("2006-01-02T15:04:05") }

func groupsCell(t *usage.Topic) string {
	switch {
	case t.ReadersComplete:
		return strconv.Itoa(len(t.Readers))
	case len(t.Readers) > 0:
		return fmt.Sprintf("%d or more", len(t.Readers))
	}
	return unknownCell
}
