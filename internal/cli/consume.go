// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/cli/command"
	"gregor/internal/cli/kafka"
	"gregor/internal/client"
)

func newConsume(e *Env) *cobra.Command {
	c := &consumer{Connection: &command.Connection{Env: e}, ends: map[string]map[int32]int64{}}
	var from string
	cmd := c.AddFlags(&cobra.Command{
		Use: "consume TOPIC...", Short: "print records", Args: cobra.MinimumNArgs(1), ValidArgsFunction: c.CompleteTopics,
		Long: "Print the records of topics up to their current end, or continuously with --follow.\n\n" +
			"--from is start, end, a time ago (10m, 24h), a moment (2026-01-02T15:04:05Z) or an offset;\n" +
			"a group that has committed offsets begins there.\n" +
			"--format knows %t topic, %p partition, %o offset, %T time, %k key, %v value, %h headers, \\n and \\t.",
		Example: "  gregor consume orders\n  gregor consume orders --from 10m --follow --format '%T %k %v\\n'\n  gregor consume orders -n 5 --json\n  gregor consume jobs --share --group workers --follow",
		RunE: func(cmd *cobra.Command, args []string) error {
			start, err := parseStart("--from", from, time.Now())
			if err != nil {
				return command.Usage(err)
			}
			if c.share && c.group == "" {
				return command.Usagef("--share needs the name of the share group: --group")
			}
			if c.share && c.committed {
				return command.Usagef("--committed does not apply to a share group: its setting share.isolation.level decides")
			}
			if from == "end" {
				start = client.AtEnd(c.committed)
			}
			c.names, c.start = args, start
			return c.run(cmd.Context())
		},
	})
	f := cmd.Flags()
	f.StringVarP(&from, "from", "o", "start", "where to begin")
	f.StringVarP(&c.group, "group", "g", "", "consumer group to read as, and to commit for")
	f.BoolVar(&c.share, "share", false, "the group is a share group: take records as from a queue, and accept those that are printed")
	f.StringVarP(&c.format, "format", "F", `%v\n`, "how a record is printed")
	f.IntVarP(&c.limit, "number", "n", 0, "stop after so many records; 0 for no limit")
	f.BoolVarP(&c.follow, "follow", "f", false, "wait for new records at the end")
	f.BoolVar(&c.committed, "committed", false, "leave out the records of aborted transactions, and those from the oldest open transaction on (read_committed)")
	_ = cmd.RegisterFlagCompletionFunc("group", c.CompleteGroups)
	return cmd
}

// consumer prints records. It ends when it has reached the end offsets that the partitions had at its
// start. A timeout would not do: a rebalance or an election may take seconds.
type consumer struct {
	*command.Connection
	names         []string
	start         client.Start
	group, format string
	limit         int
	follow, share bool
	committed     bool

	cl   *kgo.Client
	at   *client.Positions
	ends map[string]map[int32]int64
	n    int // records printed
}

const (
	// idleBeforeCheck is how long a consumer waits for records before it asks the leaders whether
	// there are any.
	idleBeforeCheck = 2 * time.Second
	// consumeTimeout is how long it waits for records that exist, or for an assignment: as long as
	// Kafka's default.api.timeout.ms.
	consumeTimeout = time.Minute
)

func (c *consumer) run(ctx context.Context) error {
	c.at = client.NewPositions(c.start, 5*time.Second)
	if err := c.checkTopicsExist(ctx); err != nil && !c.follow {
		return err
	} else if err != nil {
		fmt.Fprintf(c.Env.Err, "%s; waiting\n", err)
	}
	if c.share {
		return c.runShared(ctx)
	}
	var opts []kgo.Opt
	switch {
	case c.group != "":
		opts = append(c.at.Options(), kgo.ConsumeTopics(c.names...), kgo.ConsumerGroup(c.group),
			kgo.Balancers(kgo.RangeBalancer(), kgo.CooperativeStickyBalancer()))
	case c.follow:
		opts = []kgo.Opt{kgo.ConsumeTopics(c.names...), kgo.ConsumeResetOffset(c.start.Offset)}
	default:
		from, err := c.findUnreadPartitions(ctx)
		if err != nil || len(from) == 0 {
			return err
		}
		opts = []kgo.Opt{kgo.ConsumePartitions(from), kgo.KeepControlRecords()}
	}
	if !c.follow { // the request of Skip queues behind a waiting fetch
		opts = append(opts, kgo.FetchMaxWait(200*time.Millisecond))
	}
	if c.committed {
		opts = append(opts, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	}
	var err error
	if c.cl, err = c.NewClient(append(opts, kgo.KeepRetryableFetchErrors())...); err != nil {
		return err
	}
	defer c.cl.Close()
	err = c.read(ctx)
	if c.group != "" {
		last, cancel := context.WithTimeout(context.WithoutCancel(ctx), command.RequestTimeout)
		defer cancel()
		if bad := c.at.Commit(last, c.cl); bad != nil {
			err = errors.Join(err, fmt.Errorf("the position of group %s is not committed: %w", c.group, c.ExplainError(bad)))
		}
	}
	if status := kafka.SignalStatus(ctx); err == nil && status != 0 && !c.follow {
		return command.ExitStatus(status) // interrupted before the end
	}
	return err
}

// checkTopicsExist returns an error if a topic does not exist.
func (c *consumer) checkTopicsExist(ctx context.Context) error {
	return c.WithAdmin(ctx, func(ctx context.Context, a *kadm.Client) error {
		topics, err := a.ListTopicsWithInternal(ctx, c.names...)
		if err != nil {
			return err
		}
		for _, t := range topics.Sorted() {
			if errors.Is(t.Err, kerr.UnknownTopicOrPartition) {
				return topicError(t.Topic, t.Err, "")
			}
			if t.Err != nil {
				return t.Err
			}
		}
		return nil
	})
}

// findUnreadPartitions returns the partitions with records at or after the start position.
func (c *consumer) findUnreadPartitions(ctx context.Context) (map[string]map[int32]kgo.Offset, error) {
	from := map[string]map[int32]kgo.Offset{}
	at := map[string]map[int32]int64{}
	err := c.WithAdmin(ctx, func(ctx context.Context, a *kadm.Client) error {
		starts, err := c.start.List(ctx, a, c.names...)
		if err == nil {
			err = starts.Error()
		}
		if err != nil {
			return err
		}
		ends, err := client.AtEnd(c.committed).List(ctx, a, c.names...)
		if err == nil {
			err = ends.Error()
		}
		if err != nil {
			return err
		}
		ends.Each(func(o kadm.ListedOffset) {
			if s, ok := starts.Lookup(o.Topic, o.Partition); ok && s.Offset < o.Offset {
				set(from, o.Topic, o.Partition, kgo.NewOffset().At(s.Offset))
				set(at, o.Topic, o.Partition, s.Offset)
				set(c.ends, o.Topic, o.Partition, o.Offset)
			}
		})
		return nil
	})
	c.at.Hold(at)
	return from, err
}

func set[V any](m map[string]map[int32]V, topic string, partition int32, v V) {
	if m[topic] == nil {
		m[topic] = map[int32]V{}
	}
	m[topic][partition] = v
}

// read prints records until the limit, the end offsets or the end of ctx.
func (c *consumer) read(ctx context.Context) error {
	out := bufio.NewWriter(c.Env.Out)
	defer out.Flush()
	for last := time.Now(); c.limit <= 0 || c.n < c.limit; {
		poll, cancel := context.WithTimeout(ctx, time.Second)
		fetches := c.cl.PollRecords(poll, 500)
		cancel()
		if ctx.Err() != nil {
			return nil
		}
		failed := pollError(fetches)
		fetches.EachPartition(func(f kgo.FetchTopicPartition) { c.print(out, f.Records) })
		if err := out.Flush(); err != nil || failed != nil {
			return errors.Join(failed, err)
		}
		if c.group != "" {
			c.at.CommitDue(ctx, c.cl)
		}
		if fetches.NumRecords() > 0 {
			last = time.Now()
		}
		if c.follow {
			continue
		}
		if done, err := c.finished(ctx, time.Since(last)); done || err != nil {
			return err
		}
	}
	return nil
}

// pollError returns the first error that is not retriable.
func pollError(fetches kgo.Fetches) error {
	for _, f := range fetches.Errors() {
		switch {
		case errors.Is(f.Err, kerr.CorruptMessage):
			return fmt.Errorf("%s-%d: the data after the last record shown is damaged on the broker's disk; `gregor doctor --data` finds the place, --from OFFSET continues after it", f.Topic, f.Partition)
		case f.Err == nil, client.IsTransient(f.Err), kerr.IsRetriable(f.Err):
		case f.Topic == "":
			return errors.New(client.ErrorText(f.Err))
		default:
			return fmt.Errorf("%s-%d: %s", f.Topic, f.Partition, client.ErrorText(f.Err))
		}
	}
	return nil
}

// print prints records of one partition, up to the limit and, without a group, up to the end offset.
// Records after that are not marked as read, so that the next run of the group starts there.
func (c *consumer) print(out *bufio.Writer, records []*kgo.Record) {
	for _, r := range records {
		end, bounded := c.ends[r.Topic][r.Partition]
		if bounded && c.group == "" && r.Offset >= end {
			c.ends[r.Topic][r.Partition] = 0 // finished, even if the offsets just before the end held nothing to read
			c.cl.PauseFetchPartitions(map[string][]int32{r.Topic: {r.Partition}})
			return
		}
		if !r.Attrs.IsControl() && c.limit > 0 && c.n == c.limit {
			return
		}
		if c.at.Read(r) {
			command.PrintRecord(out, r, c.JSON, c.format)
			c.n++
		}
	}
}

// finished tells whether every partition was read to its end. silent is the time since the last record.
func (c *consumer) finished(ctx context.Context, silent time.Duration) (bool, error) {
	at, assigned := c.at.Held()
	if !assigned {
		if silent > consumeTimeout {
			return false, fmt.Errorf("group %s assigned no partitions within %s: a member may be busy, or the coordinator down. Check with gregor group show %s", c.group, consumeTimeout, c.group)
		}
		return false, nil
	}
	if err := c.findEnds(ctx, at); err != nil {
		return false, err
	}
	ask, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	held := 0
	left := int64(0)
	first := ""
	for t, parts := range at {
		for p, o := range parts {
			held++
			if o >= c.ends[t][p] {
				continue
			}
			if silent > idleBeforeCheck && o >= 0 {
				_ = c.at.Skip(ask, c.cl, t, p, c.ends[t][p]) // retried if the leader does not respond
			}
			left += c.ends[t][p] - max(o, 0)
			first = fmt.Sprintf("%s-%d", t, p)
		}
	}
	switch {
	case held == 0 && silent > command.RequestTimeout:
		return false, fmt.Errorf("all partitions are assigned to other members of group %s: gregor group show %s", c.group, c.group)
	case left > 0 && silent > consumeTimeout:
		return false, fmt.Errorf("%s was not read to its end, and no records arrived for %s: check its leader with gregor cluster status", first, consumeTimeout)
	}
	return held > 0 && left == 0, nil
}

// findEnds looks up the end offsets of newly assigned partitions.
func (c *consumer) findEnds(ctx context.Context, at map[string]map[int32]int64) error {
	var fresh []string
	for t, parts := range at {
		for p := range parts {
			if _, known := c.ends[t][p]; !known {
				fresh = append(fresh, t)
				break
			}
		}
	}
	if len(fresh) == 0 {
		return nil
	}
	return c.WithAdmin(ctx, func(ctx context.Context, a *kadm.Client) error {
		ends, err := client.AtEnd(c.committed).List(ctx, a, fresh...)
		if err == nil {
			err = ends.Error()
		}
		if err != nil {
			return err
		}
		ends.Each(func(o kadm.ListedOffset) {
			if _, known := c.ends[o.Topic][o.Partition]; !known {
				set(c.ends, o.Topic, o.Partition, o.Offset)
			}
		})
		return nil
	})
}

// parseStart parses the value of a flag that names a position.
func parseStart(flag, s string, now time.Time) (client.Start, error) {
	switch s {
	case "start":
		return client.AtStart(), nil
	case "end":
		return client.AtEnd(false), nil
	}
	if n, err := strconv.ParseInt(s, 10, 64); err == nil && n >= 0 {
		return client.AtOffset(n), nil
	}
	if d, err := time.ParseDuration(s); err == nil && d >= 0 {
		return client.Since(now.Add(-d)), nil
	}
	if t, err := time.Parse(time.RFC3339, s); err == nil {
		return client.Since(t), nil
	}
	return client.Start{}, fmt.Errorf("%s %s: expected start, end, an offset, a duration such as 10m or a time such as 2026-01-02T15:04:05Z", flag, s)
}
