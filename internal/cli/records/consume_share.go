// SPDX-License-Identifier: Apache-2.0

package records

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/cli/command"
	"gregor/internal/client"
	"gregor/internal/client/admin"
)

const (
	// shareCheckInterval is how often a share consumer checks whether its group has reached the end.
	shareCheckInterval = 500 * time.Millisecond
	// shareIdle is how long it waits for records that exist. It covers two default heartbeats.
	shareIdle = 12 * time.Second
	// shareBatch is how many records it acquires at once if their number is limited. Up to this
	// limit it acquires them one by one, so that it uses up no delivery of other records.
	shareBatch = 100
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
	case c.limit > shareBatch:
		opts = append(opts, kgo.ShareMaxRecords(shareBatch), kgo.ShareMaxRecordsStrict())
	case c.limit > 0:
		opts = append(opts, kgo.ShareMaxRecords(1), kgo.ShareMaxRecordsStrict())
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
		failed := c.printShared(records)
		if err := member.Flush(ctx); err != nil {
			err = fmt.Errorf("records were printed but not acknowledged, and may be delivered again: %w", err)
			if !c.follow {
				return err
			}
			fmt.Fprintln(c.Env.Err, err)
		}
		if failed != nil || c.reachedLimit() {
			return unlessInterrupted(ctx, failed)
		}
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

// printShared accepts the records that it has printed. After an error it releases the others.
func (c *consumer) printShared(records []*kgo.Record) (err error) {
	before := c.n
	for i := 0; i < len(records) && err == nil; i++ {
		err = c.printRecord(records[i])
	}
	printed := c.n - before
	if flushErr := c.printer.out.Flush(); flushErr != nil {
		printed, err = 0, flushErr
	}
	for _, r := range records[:printed] {
		r.Ack(kgo.AckAccept)
	}
	for _, r := range records[printed:] {
		r.Ack(kgo.AckRelease)
	}
	return err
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
		fmt.Fprintf(c.Env.Err, "%s left: with other members, in open transactions, or not due yet\n", command.Counted(left, "record is", "records are"))
		return true, nil
	}
	return served && left == 0, nil
}
