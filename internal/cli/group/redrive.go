// SPDX-License-Identifier: Apache-2.0

package group

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/plural"
	"gregor/internal/cli/command"
	"gregor/internal/cli/records"
	"gregor/internal/client"
	"gregor/internal/client/deadletters"
	"gregor/internal/config/dlq"
)

// redrive is one run of gregor group redrive.
type redrive struct {
	*command.Connection
	job     deadletters.Redrive
	execute bool

	sender  *client.Sender
	targets map[string]*records.TopicFacts
}

func groupRedrive(c *command.Connection) *cobra.Command {
	r := &redrive{Connection: c}
	var only []string
	cmd := &cobra.Command{
		Use: "redrive GROUP", Short: "send the dead-letter records of a share group back",
		Args: cobra.ExactArgs(1), ValidArgsFunction: c.CompleteGroups,
		Long: "Append the records that a share group has given up to their partitions again. All groups of these topics\n" +
			"receive them. Without --execute they are counted and not sent.\n\n" +
			"The dead-letter records stay in their topic. The offsets of the group GROUP" + dlq.RedriveSuffix + " say which were sent,\n" +
			"by this command or by the console.",
		Example: "  gregor group redrive workers\n  gregor group redrive workers -n 10 --execute\n" +
			"  gregor group redrive workers --offset 17,20 --execute",
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if err := command.CheckExclusions(cmd, [][]string{{"offset", "number"}}); err != nil {
				return err
			}
			r.job.Group = args[0]
			r.job.Only, err = parsePlaces(only)
			switch {
			case err != nil:
				return err
			case r.job.Limit < 0:
				return command.Usagef("--number must not be negative")
			case len(only) == 0 && cmd.Flags().Changed("offset"):
				return command.Usagef("--offset is empty")
			case len(only) == 0 && r.job.Again:
				return command.Usagef("--again needs --offset")
			}
			return r.run(cmd.Context())
		},
	}
	f := cmd.Flags()
	f.StringVar(&r.job.From, "from", "", "dead-letter topic, default the group's errors.deadletterqueue.topic.name")
	f.StringVar(&r.job.To, "to", "", "topic to send to instead of the original one")
	f.IntVarP(&r.job.Limit, "number", "n", 0, "stop after so many records; 0 for no limit")
	f.StringSliceVar(&only, "offset", nil, "send only the records at these offsets of the dead-letter topic; PARTITION:OFFSET outside partition 0")
	f.BoolVar(&r.job.Again, "again", false, "send the records of --offset even if they were sent before")
	f.BoolVar(&r.execute, "execute", false, "send the records")
	_ = cmd.RegisterFlagCompletionFunc("from", c.CompleteTopics)
	_ = cmd.RegisterFlagCompletionFunc("to", c.CompleteTopics)
	return cmd
}

// parsePlaces reads the values of --offset.
func parsePlaces(texts []string) (places []deadletters.Place, _ error) {
	for _, text := range texts {
		partitionText, offsetText, hasPartition := strings.Cut(text, ":")
		if !hasPartition {
			partitionText, offsetText = "0", text
		}
		partition, badPartition := strconv.ParseUint(partitionText, 10, 31)
		offset, badOffset := strconv.ParseUint(offsetText, 10, 63)
		if badPartition != nil || badOffset != nil {
			return nil, command.Usagef("--offset %q is neither an offset, such as 17, nor a partition and an offset, such as 2:17", text)
		}
		places = append(places, deadletters.Place{Partition: int32(partition), Offset: int64(offset)})
	}
	return places, nil
}

func (r *redrive) run(ctx context.Context) error {
	if err := r.WithRequests(ctx, r.job.Prepare); err != nil {
		return err
	}
	opts, err := r.Options()
	if err != nil {
		return err
	}
	cl, err := deadletters.NewClient(opts)
	if err != nil {
		return err
	}
	defer cl.Close()

	var outcome deadletters.Outcome
	if r.execute {
		outcome, err = r.send(ctx, cl, opts)
	} else {
		outcome, err = r.job.Count(ctx, cl)
	}
	r.printNotes(outcome)
	if at := outcome.StoppedAt; at != nil {
		return fmt.Errorf("stopped at offset %d of %s-%d after %s: %w",
			at.Offset, r.job.From, at.Partition, plural.Count(outcome.Total, "record"), r.ExplainError(err))
	} else if err != nil {
		return r.ExplainError(err)
	}
	return r.print(outcome)
}

// send uses a producer whose batches fit into all topics that it may write to.
func (r *redrive) send(ctx context.Context, cl *kgo.Client, opts []kgo.Opt) (_ deadletters.Outcome, err error) {
	var sizes []int
	r.targets = map[string]*records.TopicFacts{}
	for _, topic := range r.job.Topics() {
		facts, err := records.DescribeTarget(ctx, r.Connection, topic)
		if err != nil {
			return deadletters.Outcome{}, err
		}
		r.targets[topic] = &facts
		sizes = append(sizes, facts.BatchBytes())
	}

	r.sender, err = client.NewSender(
		append(opts, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.RecordDeliveryTimeout(records.DeliveryTimeout)),
		client.Limits{Batch: slices.Min(sizes), Delivery: records.DeliveryTimeout})
	if err != nil {
		return deadletters.Outcome{}, err
	}
	defer r.sender.Close()
	return r.job.Send(ctx, cl, r.produce)
}

func (r *redrive) produce(ctx context.Context, batch []*kgo.Record) error {
	ctx, cancel := context.WithTimeout(ctx, records.DeliveryTimeout+command.RequestTimeout)
	defer cancel()
	results := make(chan error, len(batch))
	for _, record := range batch {
		r.sender.Produce(ctx, record, func(sent *kgo.Record, err error) {
			if errors.Is(err, kerr.MessageTooLarge) {
				err = r.targets[sent.Topic].TooLarge(sent)
			}
			results <- records.ExplainDeniedWrite(sent.Topic, err)
		})
	}
	if err := r.sender.Flush(ctx); err != nil {
		return err
	}
	for range batch {
		if err := <-results; err != nil {
			return err
		}
	}
	return nil
}

func (r *redrive) printNotes(o deadletters.Outcome) {
	for _, s := range o.Skipped {
		fmt.Fprintf(r.Env.Err, "skipping offset %d of %s-%d: %s\n", s.Offset, r.job.From, s.Partition, s.Why)
	}
	if r.job.Again {
		return
	}
	for _, at := range o.Handled {
		fmt.Fprintf(r.Env.Err, "an earlier redrive has handled offset %d of %s-%d; to send it all the same, add --again\n",
			at.Offset, r.job.From, at.Partition)
	}
}

func (r *redrive) print(o deadletters.Outcome) error {
	list := []map[string]any{}
	rows := [][]any{}
	for _, tp := range client.SortedPartitions(o.Sent) {
		list = append(list, map[string]any{"topic": tp.Topic, "partition": tp.Partition, "records": o.Sent[tp]})
		rows = append(rows, []any{r.job.From, tp.Topic, tp.Partition, o.Sent[tp]})
	}
	if !r.execute {
		fmt.Fprintln(r.Env.Err, "nothing is sent without --execute")
	}
	result := map[string]any{
		"group": r.job.Group, "from": r.job.From, "executed": r.execute, "records": o.Total, "skipped": len(o.Skipped), "partitions": list,
	}
	err := r.PrintTable(result, []string{"from", "to", "partition", "records"}, rows)
	if err == nil && len(o.Skipped) > 0 {
		return fmt.Errorf("%s cannot be sent back", plural.Count(len(o.Skipped), "dead-letter record"))
	}
	return err
}
