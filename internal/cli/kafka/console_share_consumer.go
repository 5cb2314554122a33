// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"bufio"
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/cli/kafka/java"
	"gregor/internal/client"
)

func runConsoleShareConsumer(ctx context.Context, e *Env, args []string) error {
	const name = "console-share-consumer"
	o := java.NewOptions("Prints the records of a topic on standard output, as a member of a share group (default " + name + ").")
	f := newConsoleFlags(e, o, "consumer-config")
	reject := o.Flag("reject", "Reject the records instead of accepting them.")
	release := o.Flag("release", "Release the records instead of accepting them.")
	rejectBad := o.Flag("reject-message-on-error", "Reject a record that cannot be printed, and go on.")

	if err := f.parse(args); err != nil {
		return err
	}
	if err := o.Require(f.topic); err != nil {
		return err
	}
	if err := o.Exclude(reject, release); err != nil {
		return err
	}

	p, err := f.properties(name)
	if err != nil {
		return err
	}
	if _, set := p["group.id"]; !set {
		p["group.id"] = name
	}

	c := &consoleShareConsumer{env: e, out: bufio.NewWriterSize(e.Out, 64<<10), status: kgo.AckAccept, rejectBad: rejectBad.Given}
	switch {
	case reject.Given:
		c.status = kgo.AckReject
	case release.Given:
		c.status = kgo.AckRelease
	}
	if c.format, err = f.formatter(); err != nil {
		return err
	}

	var opts []kgo.Opt
	if f.maxMessages.Given {
		opts = append(opts, client.NoPrefetch())
	}
	if c.member, err = p.ShareConsumer(e.Err, f.topic.Value(), opts...); err != nil {
		return err
	}

	limit, timeout := f.limits()
	err = c.run(ctx, limit, timeout)
	c.member.Close()
	f.finish(c.count)
	return err
}

type consoleShareConsumer struct {
	env       *Env
	member    *client.ShareConsumer
	format    formatter
	out       *bufio.Writer
	status    kgo.AckStatus
	rejectBad bool
	count     int64
}

// run prints records until the limit, the timeout or ctx ends it. As in Kafka, only a record that
// cannot be formatted is a failure.
func (c *consoleShareConsumer) run(ctx context.Context, limit int64, timeout time.Duration) error {
	for last := time.Now(); (limit == -1 || c.count < limit) && ctx.Err() == nil; {
		wait := maxPollWait
		if timeout > 0 {
			wait = min(wait, timeout-time.Since(last))
			if wait <= 0 {
				return &java.Exit{Text: "No record within " + timeout.String() + "."}
			}
		}
		records, err := c.member.Poll(ctx, wait, int(limit-c.count))
		if err != nil {
			return &java.Exit{Text: "Error processing message, terminating consumer process: " + client.ErrorText(err), Partly: true}
		}
		if len(records) == 0 {
			continue
		}
		err = c.print(records)
		if failed := c.member.Flush(ctx); failed != nil {
			c.env.warnf("Records were not acknowledged, and may be delivered again: %s", failed)
		}
		if err != nil {
			return err
		}
		last = time.Now()
	}
	return nil
}

// print acknowledges the records that it has written.
//
// Differs from Kafka, which also accepts the record at which standard output fails.
func (c *consoleShareConsumer) print(records []*kgo.Record) (err error) {
	var printed []*kgo.Record
	for _, r := range records {
		c.count++
		bad := c.format.Print(c.out, r)
		if bad == nil {
			printed = append(printed, r)
			continue
		}
		if !c.rejectBad || c.out.Flush() != nil { // If the output has failed, the record is not at fault.
			err = java.Failf("%s", bad)
			break
		}
		c.env.warnf("Error processing message, rejecting this message: %s", bad)
		r.Ack(kgo.AckReject)
	}
	if c.out.Flush() != nil {
		return &java.Exit{Text: "Unable to write to standard out, closing consumer.", Partly: true}
	}
	for _, r := range printed {
		r.Ack(c.status)
	}
	return err
}
