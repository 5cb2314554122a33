// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"bufio"
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/cli/kafka/java"
	"gregor/internal/client"
	"gregor/internal/client/bounded"
)

func runConsoleConsumer(ctx context.Context, e *Env, args []string) error {
	o := java.NewOptions("Prints the records of topics on standard output.")
	f := newConsoleFlags(e, o, "consumer.config")
	include := o.Text("include", "Java regex (String)", "A regular expression: read every topic that matches.")
	partition := o.Integer("partition", "partition", "Read this partition only, from its end unless --offset says otherwise.")
	offset := o.Text("offset", "consume offset", "Where to begin in the partition: a number, earliest or latest.").Default("latest")
	begin := o.Flag("from-beginning", "Where the group has no position yet, begin with the oldest record.")
	skip := o.Flag("skip-message-on-error", "Go on when a record cannot be printed.")
	isolation := o.Text("isolation-level", "", "read_committed leaves out records of open and aborted transactions.").Default("read_uncommitted")
	if err := f.parse(args); err != nil {
		return err
	}
	if err := o.RequireOneOf(f.topic, include); err != nil {
		return err
	}
	switch {
	case partition.Given && !f.topic.Given:
		return o.Usage("The topic is required when partition is specified.")
	case partition.Given && begin.Given && offset.Given:
		return o.Usage("Options from-beginning and offset cannot be specified together.")
	case !partition.Given && offset.Given:
		return o.Usage("The partition is required when offset is specified.")
	}
	p, err := f.properties("console-consumer")
	if err != nil {
		return err
	}
	if _, inGroup := p["group.id"]; inGroup && partition.Given {
		return o.Usage("Options group and partition cannot be specified together.")
	}
	switch r, set := p["auto.offset.reset"]; {
	case set && begin.Given && r != "earliest":
		return java.Failf("Can't simultaneously specify --from-beginning and 'auto.offset.reset=%s', please remove one option", r)
	case !set && begin.Given:
		p["auto.offset.reset"] = "earliest"
	case !set:
		p["auto.offset.reset"] = "latest"
	}
	if _, set := p["isolation.level"]; isolation.Given || !set {
		p["isolation.level"] = isolation.Value()
	}
	start, err := startOffset(o, offset, begin.Given)
	if err != nil {
		return err
	}
	format, err := f.formatter()
	if err != nil {
		return err
	}

	opts, positions, err := p.ConsumerOptions(e.Err)
	if err != nil {
		return err
	}
	switch {
	case partition.Given:
		opts = append(opts, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{f.topic.Value(): {int32(partition.Int()): start}}))
	case f.topic.Given:
		opts = append(opts, kgo.ConsumeTopics(f.topic.Value()))
	}
	cl, err := bounded.NewClient(opts...)
	if err != nil {
		return java.Failf("%s", err)
	}
	if include.Given {
		stop, err := consumeMatching(ctx, cl, include.Value())
		if err != nil {
			cl.Close()
			return java.Failf("%s", err)
		}
		defer stop()
	}
	c := &consoleConsumer{env: e, cl: cl, format: format, skip: skip.Given, out: bufio.NewWriterSize(e.Out, 64<<10), positions: positions}
	c.limit, c.timeout = f.limits()
	err = c.run(ctx)
	positions.CommitLast(ctx, e.Err, cl)
	cl.Close()
	f.finish(c.count)
	return err
}

func startOffset(o *java.Options, offset *java.Option, begin bool) (kgo.Offset, error) {
	switch s := strings.ToLower(offset.Value()); {
	case !offset.Given && begin, s == "earliest":
		return kgo.NewOffset().AtStart(), nil
	case s == "latest":
		return kgo.NewOffset().AtEnd(), nil
	default:
		n, err := strconv.ParseInt(s, 10, 64)
		if err != nil || n < 0 {
			return kgo.Offset{}, o.Usage("The provided offset value '%s' is incorrect. Valid values are 'earliest', 'latest', or a non-negative long.", offset.Value())
		}
		return kgo.NewOffset().At(n), nil
	}
}

type consoleConsumer struct {
	env       *Env
	cl        *kgo.Client
	format    formatter
	out       *bufio.Writer
	limit     int64         // -1: no end
	timeout   time.Duration // 0: for ever
	skip      bool
	positions *client.Positions // nil without a group
	count     int64
}

// maxPollWait bounds a poll: positions are committed between two.
const maxPollWait = time.Second

// run prints records until the limit, the timeout or ctx ends it; none of
// these is an error, as in Kafka.
func (c *consoleConsumer) run(ctx context.Context) error {
	defer c.out.Flush()
	since := time.Now() // when the last record came
	for c.limit < 0 || c.count < c.limit {
		wait := maxPollWait
		if c.timeout > 0 {
			wait = min(wait, c.timeout-time.Since(since))
			if wait <= 0 {
				c.env.warnf("No record within %s.", c.timeout)
				return nil
			}
		}
		poll, cancel := context.WithTimeout(ctx, wait)
		fetches := bounded.Poll(poll, c.cl, 1000)
		cancel()
		if ctx.Err() != nil {
			return nil
		}
		var failed error
		fetches.EachError(func(t string, p int32, err error) {
			if !client.IsTransient(err) {
				failed = fmt.Errorf("%s-%d: %w", t, p, client.WithMessage(err, nil))
			}
		})
		before := c.count
		read, err := c.print(fetches)
		if c.out.Flush() != nil {
			c.env.warnf("Unable to write to standard out, closing consumer.")
			return nil
		}

		// The positions move only now, because a rebalance may commit them at any time.
		// Differs from Kafka, which also commits the record at which standard output fails.
		for _, r := range read {
			c.positions.Read(r)
		}
		if err != nil {
			return err
		}
		if c.count > before {
			since = time.Now()
		}
		if failed != nil {
			c.env.warnf("Error processing message, terminating consumer process: %s", failed)
			return nil
		}
		c.positions.CommitDue(ctx, c.cl)
	}
	return nil
}

// print stops at the limit in the midst of a poll. Of each partition that has
// records left, the next run begins with the first of them. It returns the others.
func (c *consoleConsumer) print(fetches kgo.Fetches) (read []*kgo.Record, err error) {
	fetches.EachPartition(func(f kgo.FetchTopicPartition) {
		for _, rec := range f.Records {
			if err != nil || (c.count == c.limit && !rec.Attrs.IsControl()) {
				return
			}
			read = append(read, rec)
			if rec.Attrs.IsControl() {
				continue
			}
			c.count++
			switch bad := c.format.Print(c.out, rec); {
			case bad == nil:
			case !c.skip, c.out.Flush() != nil: // If the output has failed, the record is not at fault.
				err = java.Failf("%s", bad)
			default:
				c.env.warnf("Error processing message, skipping this message: %s", bad)
			}
		}
	})
	return read, err
}
