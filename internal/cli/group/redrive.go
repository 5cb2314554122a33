// SPDX-License-Identifier: Apache-2.0

package group

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"gregor/internal/cli/command"
	"gregor/internal/cli/records"
	"gregor/internal/client"
	"gregor/internal/client/admin"
	"gregor/internal/client/deadletters"
	"gregor/internal/config/dlq"
	"gregor/internal/protocol/shareheader"
)

const (
	// redriveChunk is the number of dead letters between two commits.
	redriveChunk = 200
	// redriveRetention is how long the position is kept. It must outlast the dead letters, or a later run would send them again.
	// Only Kafka and older releases need it, because Gregor's coordinator knows the group by its name.
	redriveRetention = 100 * 365 * 24 * time.Hour
	// lastVersionWithRetention is the last version of OffsetCommit in which a client can choose the retention.
	lastVersionWithRetention = 4
)

// redrive sends the dead letters of a share group back, at least once: its position is committed
// after the records were acknowledged.
type redrive struct {
	*command.Connection
	group, from, to string
	limit           int
	execute         bool

	cl           *kgo.Client
	sender       *client.Sender
	targets      map[string]*records.TopicFacts
	consumed     []string // the topics of the group
	details      kadm.TopicDetails
	starts, ends map[client.TopicPartition]int64 // of the dead letters to handle
	originals    []*kgo.Record                   // that were read last

	sent           map[client.TopicPartition]int
	total, skipped int
}

func groupRedrive(c *command.Connection) *cobra.Command {
	r := &redrive{Connection: c, sent: map[client.TopicPartition]int{}}
	cmd := &cobra.Command{
		Use: "redrive GROUP", Short: "send the dead-letter records of a share group back",
		Args: cobra.ExactArgs(1), ValidArgsFunction: c.CompleteGroups,
		Long: "Append the records that a share group has given up to their partitions again. All groups of these topics\n" +
			"receive them. Without --execute they are counted and not sent.\n\n" +
			"The dead-letter records stay in their topic. The offsets of the group GROUP" + dlq.RedriveSuffix + " say which were sent.",
		Example: "  gregor group redrive workers\n  gregor group redrive workers -n 10 --execute",
		RunE: func(cmd *cobra.Command, args []string) error {
			if r.limit < 0 {
				return command.Usagef("--number must not be negative")
			}
			r.group = args[0]
			return r.run(cmd.Context())
		},
	}
	f := cmd.Flags()
	f.StringVar(&r.from, "from", "", "dead-letter topic, default the group's errors.deadletterqueue.topic.name")
	f.StringVar(&r.to, "to", "", "topic to send to instead of the original one")
	f.IntVarP(&r.limit, "number", "n", 0, "stop after so many records; 0 for no limit")
	f.BoolVar(&r.execute, "execute", false, "send the records")
	_ = cmd.RegisterFlagCompletionFunc("from", c.CompleteTopics)
	_ = cmd.RegisterFlagCompletionFunc("to", c.CompleteTopics)
	return cmd
}

func (r *redrive) run(ctx context.Context) error {
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(kmsg.OffsetCommit.Int16(), lastVersionWithRetention)
	var err error
	if r.cl, err = r.NewClient(kgo.MaxVersions(versions)); err != nil {
		return err
	}
	defer r.cl.Close()

	if err := r.WithRequests(ctx, r.prepare); err != nil {
		return err
	}
	if r.sender, err = r.newSender(ctx); err != nil {
		return err
	}
	defer r.sender.Close()
	for _, tp := range client.SortedPartitions(r.starts) {
		for at := r.starts[tp]; at < r.ends[tp] && !r.full(0); {
			next, err := r.step(ctx, tp, at)
			if err != nil {
				return fmt.Errorf("stopped at offset %d of %s after %s: %w", at, tp, command.Counted(r.total, "record", "records"), r.ExplainError(err))
			}
			at = next
		}
	}
	return r.print()
}

func (r *redrive) full(more int) bool { return r.limit > 0 && r.total+more >= r.limit }

// prepare finds the topics, and the dead letters that exist now and were not sent yet.
func (r *redrive) prepare(ctx context.Context, cl *kgo.Client) error {
	g, err := admin.GroupWithLag(ctx, cl, r.group)
	if err != nil {
		return err
	}
	if err := g.CheckShare(); err != nil {
		return err
	}
	if g.Type == "" {
		return fmt.Errorf("there is no group %s", r.group)
	}

	r.consumed = g.Subscribed
	if r.from == "" {
		if r.from, err = deadLetterTopic(ctx, cl, r.group); err != nil {
			return err
		}
	}

	a := kadm.NewClient(cl)
	named := []string{r.from, cmp.Or(r.to, r.from)}
	if r.details, err = a.ListTopics(ctx, admin.SortedSet(slices.Concat(named, r.consumed))...); err != nil {
		return err
	}
	for _, topic := range named {
		if len(r.details[topic].Partitions) == 0 {
			return fmt.Errorf("there is no topic %s", topic)
		}
	}

	if r.starts, err = admin.FindOffsets(ctx, a, client.AtStart(), []string{r.from}); err != nil {
		return err
	}
	if r.ends, err = admin.FindOffsets(ctx, a, client.AtEnd(false), []string{r.from}); err != nil {
		return err
	}

	done, err := admin.GroupWithLag(ctx, cl, r.group+dlq.RedriveSuffix)
	if err != nil {
		return err
	}
	committed := done.Committed()
	for tp, start := range r.starts {
		r.starts[tp] = max(start, committed[tp])
	}

	if !r.execute {
		return nil
	}
	// This fails before anything is sent if the offsets cannot be committed.
	return r.commit(ctx, r.starts)
}

// commit stores positions in the dead-letter topic, with redriveRetention.
func (r *redrive) commit(ctx context.Context, positions map[client.TopicPartition]int64) error {
	topic := kmsg.OffsetCommitRequestTopic{Topic: r.from}
	for tp, offset := range positions {
		topic.Partitions = append(topic.Partitions, kmsg.OffsetCommitRequestTopicPartition{Partition: tp.Partition, Offset: offset})
	}
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Group, req.RetentionTimeMillis = r.group+dlq.RedriveSuffix, redriveRetention.Milliseconds()
	req.Topics = append(req.Topics, topic)

	resp, err := req.RequestWith(ctx, r.cl)
	if err != nil {
		return err
	}
	for _, t := range resp.Topics {
		if i := slices.IndexFunc(t.Partitions, func(p kmsg.OffsetCommitResponseTopicPartition) bool { return p.ErrorCode != 0 }); i >= 0 {
			return kerr.ErrorForCode(t.Partitions[i].ErrorCode)
		}
	}
	return nil
}

func deadLetterTopic(ctx context.Context, cl *kgo.Client, group string) (string, error) {
	topic, err := deadletters.TopicOf(ctx, cl, group)
	if err != nil || topic != "" {
		return topic, err
	}
	return "", fmt.Errorf("%s has no dead-letter topic (%s): specify one with --from", group, dlq.GroupTopic)
}

// newSender returns a producer whose batches fit into all topics that it may write to.
func (r *redrive) newSender(ctx context.Context) (*client.Sender, error) {
	var sizes []int
	r.targets = map[string]*records.TopicFacts{}
	for topic := range r.details {
		facts, err := records.DescribeTarget(ctx, r.Connection, topic)
		if err != nil {
			return nil, err
		}
		r.targets[topic] = &facts
		sizes = append(sizes, facts.BatchBytes())
	}
	opts, err := r.Options()
	if err != nil {
		return nil, err
	}
	return client.NewSender(
		append(opts, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.RecordDeliveryTimeout(records.DeliveryTimeout)),
		client.Limits{Batch: slices.Min(sizes), Delivery: records.DeliveryTimeout})
}

// step handles some dead letters from an offset on, and returns the offset after them.
func (r *redrive) step(ctx context.Context, tp client.TopicPartition, at int64) (int64, error) {
	letters, err := client.ReadAt(ctx, r.cl, r.details[tp.Topic], tp.Partition, at, 128<<10)
	if err != nil {
		return 0, err
	}
	next := r.ends[tp]
	var records []*kgo.Record
	for _, l := range letters {
		if l.Offset >= r.ends[tp] || r.full(len(records)) || len(records) == redriveChunk {
			break
		}
		record, err := r.restore(ctx, deadLetter{l})
		if err != nil {
			return 0, err
		}
		next = l.Offset + 1
		if record != nil {
			records = append(records, record)
		}
	}
	if r.execute {
		if err := r.send(ctx, records, tp, next); err != nil {
			return 0, err
		}
	}
	for _, record := range records {
		r.sent[client.TopicPartition{Topic: record.Topic, Partition: record.Partition}]++
	}
	r.total += len(records)
	return next, nil
}

// restore returns the record to send for a dead letter; nil if the letter is of another group, or is skipped.
func (r *redrive) restore(ctx context.Context, l deadLetter) (*kgo.Record, error) {
	if l.header(shareheader.Group) != r.group {
		return nil, nil
	}
	skip := func(why string) (*kgo.Record, error) {
		r.skipped++
		fmt.Fprintf(r.Env.Err, "skipping offset %d of %s-%d: %s\n", l.Offset, l.Topic, l.Partition, why)
		return nil, nil
	}
	source, offset, err := l.source()
	if err != nil {
		return skip(err.Error())
	}
	// Whoever may write to the dead-letter topic must not reach other topics through this command.
	if _, exists := r.details[source.Topic].Partitions[source.Partition]; !exists || !slices.Contains(r.consumed, source.Topic) {
		return skip(fmt.Sprintf("the group does not consume %q", source))
	}
	to := source
	if r.to != "" {
		to = client.TopicPartition{Topic: r.to, Partition: source.Partition % int32(len(r.details[r.to].Partitions))}
	}
	if l.header(shareheader.Copied) == "true" {
		return resent(l.Record, to), nil
	}
	switch original, err := r.original(ctx, source, offset); {
	case err != nil:
		return nil, err
	case original != nil:
		return resent(original, to), nil
	case l.Key != nil || l.Value != nil: // Kafka's brokers do not mark their copies
		return resent(l.Record, to), nil
	}
	return skip(fmt.Sprintf("it has no copy, and %s no longer has offset %d", source, offset))
}

// original reads a record; nil if retention or compaction has removed it.
func (r *redrive) original(ctx context.Context, tp client.TopicPartition, offset int64) (*kgo.Record, error) {
	wanted := func(x *kgo.Record) bool {
		return x.Offset == offset && x.Partition == tp.Partition && x.Topic == tp.Topic
	}
	if !slices.ContainsFunc(r.originals, wanted) {
		var err error
		r.originals, err = client.ReadAt(ctx, r.cl, r.details[tp.Topic], tp.Partition, offset, 64<<10)
		if err != nil && !errors.Is(err, kerr.OffsetOutOfRange) {
			return nil, err
		}
	}
	if i := slices.IndexFunc(r.originals, wanted); i >= 0 {
		return r.originals[i], nil
	}
	return nil, nil
}

// send writes records and then commits the position, even if the user interrupts it.
func (r *redrive) send(ctx context.Context, batch []*kgo.Record, tp client.TopicPartition, next int64) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), records.DeliveryTimeout+command.RequestTimeout)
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
	return client.Retry(ctx, func() error { return r.commit(ctx, map[client.TopicPartition]int64{tp: next}) })
}

func (r *redrive) print() error {
	list := []map[string]any{}
	rows := [][]any{}
	for _, tp := range client.SortedPartitions(r.sent) {
		list = append(list, map[string]any{"topic": tp.Topic, "partition": tp.Partition, "records": r.sent[tp]})
		rows = append(rows, []any{r.from, tp.Topic, tp.Partition, r.sent[tp]})
	}
	if !r.execute {
		fmt.Fprintln(r.Env.Err, "nothing is sent without --execute")
	}
	result := map[string]any{
		"group": r.group, "from": r.from, "executed": r.execute, "records": r.total, "skipped": r.skipped, "partitions": list,
	}
	err := r.PrintTable(result, []string{"from", "to", "partition", "records"}, rows)
	if err == nil && r.skipped > 0 {
		return fmt.Errorf("%s cannot be sent back", command.Counted(r.skipped, "dead-letter record", "dead-letter records"))
	}
	return err
}
