// SPDX-License-Identifier: Apache-2.0

package records

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/bytesize"
	"gregor/internal/base/plural"
	"gregor/internal/cli/command"
	"gregor/internal/client/retention"
	"gregor/internal/protocol/expect"
)

// copyTarget is the topic that a copy writes to. Its state is that before the first record. Until a
// new target is created, the state has only the planned settings.
type copyTarget struct {
	topicState
	existed     bool
	shape       Shape // It is set only for a new target.
	placesByKey bool
	written     []writtenPartition
}

// writtenPartition counts what was sent to a partition. The bytes are an upper bound, before compression.
type writtenPartition struct{ records, bytes int64 }

const sizeLimit = "retention.bytes"

// planTarget changes nothing in the cluster.
func (c *copier) planTarget(ctx context.Context) (err error) {
	t := &c.target
	if t.topicState, err = readState(ctx, &c.Connection, c.Target); err != nil {
		return err
	}
	t.existed = t.exists()
	if t.existed {
		return c.checkExistingTarget()
	}

	err = c.WithRequests(ctx, func(ctx context.Context, cl *kgo.Client) (err error) {
		t.shape, err = c.Like(ctx, cl)
		return err
	})
	if err != nil {
		return err
	}
	c.scaleSizeLimit()

	planned := map[string]string{}
	for name, value := range t.shape.Settings {
		planned[name] = command.Deref(value)
	}
	t.setSettings(planned)
	return nil
}

func (c *copier) checkExistingTarget() error {
	if err := c.target.checkEmpty(); err != nil {
		return err
	}
	if c.Chosen.Partitions != -1 || c.Chosen.Replicas != -1 || len(c.Chosen.Settings) > 0 {
		return fmt.Errorf("%s exists already, so --partitions, --replicas and --config cannot apply. Leave them out, or run gregor topic delete %[1]s", c.Target)
	}

	for _, name := range retention.Keys {
		if own, ofSource := c.target.settings[name], c.source.settings[name]; own != ofSource {
			c.say("warning: %s exists already and keeps its %s=%s, while %s has %s",
				c.Target, name, retention.Format(name, own), c.Source, retention.Format(name, ofSource))
		}
	}
	return nil
}

func (t *copyTarget) checkEmpty() error {
	if slices.Equal(t.starts, t.ends) {
		return nil
	}
	return fmt.Errorf("%s has records already. Choose another name. If the topic is left from a copy that did not finish, run gregor topic delete %[1]s first", t.name)
}

// scaleSizeLimit lets fewer partitions hold as much as those of the source, because the limit applies to each partition.
func (c *copier) scaleSizeLimit() {
	from, to := int64(len(c.source.partitions)), int64(c.target.shape.Partitions)
	limit := c.source.config.RetentionBytes
	_, isChosen := c.Chosen.Settings[sizeLimit]
	if isChosen || to >= from || !c.source.config.Delete || limit <= 0 || limit > math.MaxInt64/from {
		return
	}

	scaled := strconv.FormatInt(limit*from/to, 10)
	c.target.shape.Settings[sizeLimit] = &scaled
	c.say("note: %s gets %s=%s, so that its fewer partitions hold as much as those of %s",
		c.Target, sizeLimit, retention.Format(sizeLimit, scaled), c.Source)
}

func (c *copier) createTarget(ctx context.Context) error {
	if c.target.existed {
		return nil
	}
	shape := c.target.shape
	return c.WithAdmin(ctx, func(ctx context.Context, a *kadm.Client) error {
		created, err := a.CreateTopic(ctx, shape.Partitions, shape.Replicas, shape.Settings, c.Target)
		switch {
		case errors.Is(err, kerr.TopicAuthorizationFailed):
			return missingPermission("Create", c.Target)
		case created.Err != nil:
			return command.TopicError(c.Target, created.Err, created.ErrMessage)
		case err == nil:
			c.say("created topic %s with %s", c.Target, plural.Count(shape.Partitions, "partition"))
		}
		return err
	})
}

// openTarget reads the state of a new target, and decides how the records are placed.
func (c *copier) openTarget(ctx context.Context) error {
	t := &c.target
	if !t.existed {
		err := c.WithRequests(ctx, func(ctx context.Context, cl *kgo.Client) error {
			return awaitPartitions(ctx, cl, c.Target, int(t.shape.Partitions))
		})
		if err != nil {
			return err
		}
		if t.topicState, err = readState(ctx, &c.Connection, c.Target); err != nil {
			return err
		}
	}
	if !t.exists() {
		return command.TopicError(c.Target, kerr.UnknownTopicOrPartition, "")
	}

	// A conditional topic accepts a key only in the partition that Java's producer chooses.
	becomesConditional := t.settings[expect.Setting] == expect.Conditional && c.source.settings[expect.Setting] != expect.Conditional
	t.placesByKey = len(t.partitions) != len(c.source.partitions) || c.Partitioner != "" || becomesConditional
	t.written = make([]writtenPartition, len(t.partitions))
	return t.checkEmpty()
}

// checkTarget verifies that each partition has grown by exactly the records that were sent, and still has the first of them.
func (c *copier) checkTarget(ctx context.Context) error {
	now, err := c.target.readAgain(ctx, &c.Connection)
	if err != nil {
		return err
	}
	return c.target.compare(now)
}

func (t *copyTarget) compare(now topicState) error {
	for p, sent := range t.written {
		switch added, deleted := now.ends[p]-t.ends[p], now.starts[p]-t.ends[p]; {
		case added > sent.records:
			return fmt.Errorf("%s-%d has grown by %d offsets instead of %d; stop the topic's other producers", t.name, p, added, sent.records)
		case added < sent.records:
			return fmt.Errorf("%s-%d has only %d of the %d records that were acknowledged", t.name, p, added, sent.records)
		case deleted > 0 && now.config.Delete:
			return fmt.Errorf("%d of the %d records of %s-%d have been deleted already. To keep retention from deleting them, "+
				"copy with -c retention.ms=-1 -c retention.bytes=-1", deleted, sent.records, t.name, p)
		}
	}
	return nil
}

// warnOfRetention names the limits by which the target can delete copied records at its next check.
func (c *copier) warnOfRetention(ctx context.Context) {
	limits := c.writer.retention
	if old := c.writer.expiry.old; old > 0 {
		c.say("warning: %s older than retention.ms=%s of %s, and can be deleted within minutes. To prevent that, run "+
			"gregor config set %[3]s retention.ms=-1", plural.Phrase(old, "record is", "records are"), limits.timeText(), c.Target)
	}
	if limits.bytes < 0 {
		return
	}
	if size := c.largestPartition(ctx); size > limits.bytes {
		c.say("warning: a partition of %s has up to %s, and retention.bytes is %s, so its oldest records can be deleted within minutes. "+
			"To prevent that, run gregor config set %[1]s retention.bytes=-1", c.Target, bytesize.Text(size), bytesize.Text(limits.bytes))
	}
}

// largestPartition uses the bytes before compression where the brokers do not tell a partition's whole size.
func (c *copier) largestPartition(ctx context.Context) int64 {
	ctx, cancel := context.WithTimeout(ctx, command.RequestTimeout)
	defer cancel()
	var all kadm.TopicsSet
	for _, tp := range c.target.partitions {
		all.Add(tp.Topic, tp.Partition)
	}

	sizes := map[int32]int64{}
	described, _ := kadm.NewClient(c.source.reader.Client).DescribeAllLogDirs(ctx, all)
	for _, dirs := range described {
		dirs.EachPartition(func(p kadm.DescribedLogDirPartition) { sizes[p.Partition] = max(sizes[p.Partition], p.Size) })
	}
	for p, sent := range c.target.written {
		if sizes[int32(p)] == 0 || c.target.settings["remote.storage.enable"] == "true" {
			sizes[int32(p)] = sent.bytes
		}
	}
	return slices.Max(slices.Collect(maps.Values(sizes)))
}
