// SPDX-License-Identifier: Apache-2.0

package records

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/plural"
	"gregor/internal/client"
	"gregor/internal/client/admin"
)

const (
	// shareCheckInterval is how often a share consumer checks whether its group has reached the end.
	shareCheckInterval = 500 * time.Millisecond
	// shareIdle is how long it waits for records that exist. It covers two default heartbeats.
	shareIdle = 12 * time.Second
	// shareStep is how many records it writes at once, and so how many the reader of its output must take while a lock lasts.
	// Up to this limit it acquires records one by one, so that each has the whole time of its lock.
	shareStep = 100
	// shareBatch is the most records that it acquires at once with a higher limit. It is the default number of locks in a partition.
	shareBatch = 2000
	// shareRenewal is how long it prints the records of a poll before it renews the locks of the rest.
	shareRenewal = time.Second
)

// runShared prints records as a member of a share group. A record is accepted after it was printed.
func (c *consumer) runShared(ctx context.Context) error {
	c.explainShareStart(ctx)
	if err := c.WithRequests(ctx, c.startShareGroup); err != nil {
		return err
	}
	opts, err := c.Options()
	if err != nil {
		return err
	}
	opts = append(opts, client.NoPrefetch(), kgo.FetchMaxWait(100*time.Millisecond)) // it asks one broker at a time
	switch {
	case c.limit > shareStep:
		c.portion.Store(shareStep)
		opts, err = client.LimitShareRecords(opts, c.limit, c.portion.Load)
	case c.limit > 0:
		opts, err = client.LimitShareRecords(opts, c.limit, func() int64 { return 1 })
	}
	if err != nil {
		return err
	}
	member, err := client.NewShareConsumer(opts, c.group, c.names...)
	if err != nil {
		return err
	}
	defer member.Close()
	return c.readShared(ctx, member)
}

// startShareGroup has a group without members begin at --from in the topics that are new to it.
func (c *consumer) startShareGroup(ctx context.Context, cl *kgo.Client) error {
	g, err := admin.GroupWithLag(ctx, cl, c.group)
	if err != nil {
		return err
	}
	fresh := slices.DeleteFunc(slices.Clone(c.names), func(topic string) bool { return slices.Contains(g.Subscribed, topic) })
	if err := g.CheckShare(); err != nil || len(g.Members) > 0 {
		return err
	}
	for _, topic := range fresh {
		offsets, err := admin.FindOffsets(ctx, kadm.NewClient(cl), c.start, []string{topic})
		if err == nil {
			err = client.AlterShareOffsets(ctx, cl, c.group, offsets)
		}
		switch {
		case errors.Is(err, kerr.UnsupportedVersion):
			return errors.New("share groups are off in this cluster: kafka-features upgrade raises the feature share.version")
		case errors.Is(err, kerr.NonEmptyGroup), errors.Is(err, kerr.UnknownTopicOrPartition): // share.auto.offset.reset decides
		case err != nil:
			return err
		}
	}
	return nil
}

func (c *consumer) readShared(ctx context.Context, member *client.ShareConsumer) error {
	last, checked := time.Now(), time.Now()
	for ctx.Err() == nil {
		records, err := member.Poll(ctx, shareCheckInterval, c.limit-c.n)
		if err != nil {
			return c.ExplainError(err)
		}
		polled := time.Now()
		if err := c.takeShared(ctx, member, records); err != nil || c.reachedLimit() {
			return err
		}
		c.portion.Store(nextPortion(c.portion.Load(), len(records), time.Since(polled)))
		if len(records) > 0 {
			last = time.Now()
		}
		c.explainShareWait(time.Since(last))
		if !c.follow && time.Since(checked) >= shareCheckInterval {
			if done, err := c.shareGroupFinished(ctx, time.Since(last)); ctx.Err() == nil && (done || err != nil) {
				return err
			}
			checked = time.Now()
		}
	}
	return nil
}

// nextPortion returns how many records to acquire after the output has taken some. A portion grows only as the output proves
// fast. A slow reader would keep a large one from the other members, and a closed pipe would cost each of its records a delivery.
func nextPortion(former int64, written int, took time.Duration) int64 {
	if took > shareRenewal {
		return shareStep
	}
	return min(max(former, 2*int64(written)), shareBatch)
}

// takeShared accepts the records that it has printed. After an error or a signal it releases the others. It renews locks only
// between writes, so a slow reader of the output keeps its records, and one that is stuck loses them to other members.
func (c *consumer) takeShared(ctx context.Context, member *client.ShareConsumer, records []*kgo.Record) error {
	for {
		printed, failed := c.printShared(records, time.Now().Add(shareRenewal))
		acknowledge(records[:printed], kgo.AckAccept)
		records, failed = records[printed:], cmp.Or(failed, ctx.Err())
		if failed != nil {
			acknowledge(records, kgo.AckRelease)
		}
		if err := member.Flush(ctx); err != nil {
			err = fmt.Errorf("records were printed but not acknowledged, and may be delivered again: %w", err)
			if !c.follow {
				return err
			}
			fmt.Fprintln(c.Env.Err, err)
		}
		if failed != nil || len(records) == 0 {
			return unlessInterrupted(ctx, failed)
		}

		acknowledge(records, kgo.AckRenew)
		_ = member.Flush(ctx) // A group may forbid renewals. If a lock has expired, accepting its record fails.
	}
}

// printShared writes at least one step of the records, and more until the deadline. It returns how many it has written,
// which is none after a failed write: the reader of a pipe that is closed may not have seen the earlier ones either.
func (c *consumer) printShared(records []*kgo.Record, deadline time.Time) (printed int, err error) {
	before := c.n
	for step := range slices.Chunk(records, shareStep) {
		for i := 0; i < len(step) && err == nil; i++ {
			err = c.printRecord(step[i])
		}
		if failed := c.printer.out.Flush(); failed != nil {
			return 0, failed
		}
		if err != nil || time.Now().After(deadline) {
			break
		}
	}
	return c.n - before, err
}

func acknowledge(records []*kgo.Record, status kgo.AckStatus) {
	for _, r := range records {
		r.Ack(status)
	}
}

// shareGroupFinished tells whether the group has reached the end offsets of the first check, or has
// only records left that this member does not get. silent is the time since the last record.
func (c *consumer) shareGroupFinished(ctx context.Context, silent time.Duration) (bool, error) {
	var g *admin.Group
	err := c.WithRequests(ctx, func(ctx context.Context, cl *kgo.Client) (err error) {
		g, err = admin.GroupWithLag(ctx, cl, c.group)
		return err
	})
	if err != nil {
		return false, err
	}
	left := int64(0)
	// The group is served if it knows all topics, and each partition with records left has a member and a known lag.
	served := !slices.ContainsFunc(c.names, func(topic string) bool { return !slices.Contains(g.Subscribed, topic) })
	for _, p := range g.Partitions {
		if !slices.Contains(c.names, p.Topic) || c.hasUnknownEnd(p.Topic, p.Partition) {
			continue
		}
		if _, known := c.ends[p.Topic][p.Partition]; !known && p.End >= 0 {
			set(c.ends, p.Topic, p.Partition, p.End)
		}
		if p.Lag < 0 || (p.Lag > 0 && p.Committed < c.ends[p.Topic][p.Partition]) {
			left += p.Lag
			served = served && p.Lag > 0 && len(p.Owners) > 0
		}
	}
	switch {
	case !served && silent > consumeTimeout:
		return false, fmt.Errorf("group %s delivered no records within %s: check with gregor group show %s", c.group, consumeTimeout, c.group)
	case served && left > 0 && silent > shareIdle:
		fmt.Fprintf(c.Env.Err, "%s left: with other members, in open transactions, or not due yet\n", plural.Phrase(left, "record is", "records are"))
		return true, nil
	}
	return served && left == 0, nil
}
