// SPDX-License-Identifier: Apache-2.0

package records

// A copy succeeds only if the target has every committed record up to the source's end at the start.
// A pipe from consume into produce cannot promise that, because neither side knows what the other
// has missed. The steps are:
//
//  1. Plan the target, wait for the source's open transactions, and check the schemas. A failure
//     up to here changes nothing.
//  2. Create the target, and send the records. If the partitions stay the same, the source's
//     partitions are read in turn. Otherwise they are merged by timestamp.
//  3. Compare the target's offsets with the numbers of records that were sent.
//
// The merge matters for a topic that has grown. A key may have its value of 9:00 in partition 4, and
// its tombstone of 10:00 in partition 1. Read in turn, the value would follow the tombstone, and the
// deleted key would return.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/plural"
	"gregor/internal/cli/command"
	"gregor/internal/cli/kafka"
	"gregor/internal/cli/schemas"
	"gregor/internal/client"
	"gregor/internal/client/bykey"
	"gregor/internal/client/partitioner"
	"gregor/internal/config"
)

const (
	// maxUnflushedBytes bounds the memory of the records that wait for their acknowledgement.
	maxUnflushedBytes = 16 << 20
	// maxCopyRounds is how often a copy tries to catch up with the compaction of its source.
	maxCopyRounds = 10
)

// Shape is what a new topic gets. A number of -1 is not chosen.
type Shape struct {
	Partitions int32
	Replicas   int16
	Settings   map[string]*string
}

// Copy is the command line of gregor topic copy.
type Copy struct {
	schemas.RegistryConnection
	Source, Target string
	// Chosen is what the user has asked for, and Like returns Chosen completed by the source's shape.
	Chosen Shape
	Like   func(context.Context, *kgo.Client) (Shape, error)
	// Losses returns the lost offsets of the source that nobody has accepted.
	Losses func(context.Context, *kgo.Client) ([]config.AcceptedLoss, error)
	// Partitioner is empty unless the user has named one.
	Partitioner string
	// Wait is how long the source's open transactions may take to end.
	Wait time.Duration
}

// copier is one run of a Copy.
type copier struct {
	*Copy
	source *copySource
	target copyTarget
	writer *topicWriter
	codec  sourceCodec

	hasher kgo.PartitionerHasher
	origin partitioner.Detector
	order  mergeOrder

	unflushedBytes    int
	droppedConditions int
}

// Run copies the topic, and prints the result.
func (c *Copy) Run(ctx context.Context) error {
	hasher, err := partitioner.Named(cmp.Or(c.Partitioner, "java"))
	if err != nil {
		return command.Usagef("--partitioner %q: %w", c.Partitioner, err)
	}
	cl, err := c.NewClient()
	if err != nil {
		return err
	}
	defer cl.Close()

	run := &copier{Copy: c, hasher: hasher}
	if err := run.prepare(ctx, cl); err != nil {
		return run.failure(ctx, err, "Nothing was copied.")
	}
	if err := run.transfer(ctx); err != nil {
		return run.failure(ctx, err, run.howToBeginAgain())
	}

	copied := run.writer.acknowledged.Load()
	result := map[string]any{"source": c.Source, "topic": c.Target, "records": copied, "partitions": len(run.target.written)}
	return c.PrintResult(result, "copied %s from %s to %s", plural.Count(copied, "record"), c.Source, c.Target)
}

func (c *copier) prepare(ctx context.Context, cl *kgo.Client) (err error) {
	if c.source, err = openSource(ctx, &c.Connection, cl, c.Source); err != nil {
		return err
	}
	if err := c.planTarget(ctx); err != nil {
		return err
	}
	if err := c.checkLosses(ctx); err != nil {
		return err
	}
	if err := c.source.awaitTransactions(ctx, c.Wait); err != nil {
		return err
	}
	if err := c.checkSchemas(ctx); err != nil {
		return err
	}
	return c.createTarget(ctx)
}

func (c *copier) transfer(ctx context.Context) (err error) {
	if err := c.openTarget(ctx); err != nil {
		return err
	}
	if c.writer, err = newTopicWriter(ctx, &c.Connection, c.Target, kgo.NoCompression()); err != nil {
		return err
	}
	defer c.writer.close()
	c.writer.compressor = &c.codec
	// A copy has all records that its source still has. warnOfRetention says which of them the target may delete.
	c.writer.expiry.allowsExpired, c.writer.expiry.warnings = true, io.Discard
	// An interrupted copy is of no use, so its last records need not be delivered.
	defer context.AfterFunc(ctx, func() { c.writer.fail(ctx.Err()) })()

	c.printAssumptions()
	began := time.Now()
	if err := c.writer.finish(c.sendAll(ctx)); err != nil {
		return err
	}
	if err := c.checkTarget(ctx); err != nil {
		return err
	}
	c.warnOfRetention(ctx)
	c.printWarnings(time.Since(began))
	return nil
}

// sendAll sends the source's records up to its end at the start. Compaction may remove one of those
// records in favour of a record beyond that end, and the copy would then lack the key altogether. So
// the copy of a compacted topic goes on until the end stays, or a round has found no record removed.
func (c *copier) sendAll(ctx context.Context) error {
	read := c.source.readInTurn
	if c.target.placesByKey {
		read = c.source.readByTime
	}
	for range maxCopyRounds {
		c.source.begin("copying")
		if err := read(ctx, c.send); err != nil {
			return err
		}
		if c.source.sawGap { // The brokers may have found the damage only through this read.
			if err := c.checkLosses(ctx); err != nil {
				return err
			}
		}

		hasMore, err := c.source.advance(ctx)
		if err != nil || !hasMore {
			return err
		}
		if !c.source.config.Compact || !c.source.sawGap {
			c.say("warning: %s was written to during the copy, and the copy lacks those later records", c.Source)
			return nil
		}
		c.say("note: %s was written to during the copy. The later records are copied too, because compaction may have removed "+
			"the earlier records of their keys", c.Source)
		if err := c.source.awaitTransactions(ctx, c.Wait); err != nil {
			return err
		}
	}
	return fmt.Errorf("compaction removes records of %s faster than they are copied; stop the topic's producers", c.Source)
}

// checkLosses fails if records that are to be copied are lost. Readers skip lost offsets, and the target
// cannot remember them, so it would answer reads by key and conditions as if nothing were missing.
func (c *copier) checkLosses(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, command.RequestTimeout)
	defer cancel()

	losses, err := c.Losses(ctx, c.source.reader.Client)
	if i := slices.IndexFunc(losses, c.source.includes); i >= 0 {
		return fmt.Errorf("%s-%d has lost the records at the offsets %d to %d, and a copy would hide that. "+
			"To copy the remaining records, first run gregor topic accept-loss %[1]s", c.Source, losses[i].Partition, losses[i].First, losses[i].Last)
	}

	accepted, _ := config.ParseAcceptedLosses(c.source.config.AcceptedLosses) // The controller has validated them.
	switch {
	case !c.source.sawGap:
	case errors.Is(err, kerr.ClusterAuthorizationFailed):
		c.say("warning: some offsets of %s have no record. Without Describe on the cluster, it is unknown whether those records "+
			"were compacted or lost", c.Source)
	case err != nil:
		c.say("warning: some offsets of %s have no record, and it is unknown whether those records were compacted or lost: %v", c.Source, err)
	case slices.ContainsFunc(accepted, c.source.includes):
		c.say("warning: the copy lacks the records of %s whose loss was accepted (see gregor config show %[1]s)", c.Source)
	case !c.source.config.Compact:
		c.say("warning: some offsets of %s have no record, although the topic is not compacted (see gregor doctor)", c.Source)
	}
	return nil
}

func (c *copier) send(r *kgo.Record) error {
	copied := &kgo.Record{Key: r.Key, Value: r.Value, Headers: r.Headers, Timestamp: r.Timestamp, Partition: r.Partition}
	if c.target.placesByKey {
		c.origin.Add(r.Key, r.Partition)
		c.order.add(r)
		copied.Partition = placeByKey(r, c.hasher, len(c.target.written))
	}
	if bykey.HasCondition(r) { // A condition names an offset of the source.
		copied.Headers = slices.DeleteFunc(r.Headers, bykey.IsCondition)
		c.droppedConditions++
	}

	size := client.BatchSize(copied)
	c.target.written[copied.Partition].records++
	c.target.written[copied.Partition].bytes += int64(size)
	if err := c.codec.add(kgo.CompressionCodecType(r.Attrs.CompressionType()), size); err != nil {
		return err
	}
	if err := c.writer.send(copied); err != nil {
		return err
	}

	c.unflushedBytes += size
	if c.unflushedBytes >= maxUnflushedBytes {
		c.unflushedBytes = 0
		if c.writer.flush() != nil {
			return errDeliveryFailed
		}
	}
	return nil
}

// placeByKey keeps the records without a key of one partition together, and thus in their order.
func placeByKey(r *kgo.Record, hash kgo.PartitionerHasher, partitions int) int32 {
	if r.Key == nil {
		return r.Partition % int32(partitions)
	}
	return int32(hash(r.Key, partitions))
}

// mergeOrder counts the records with a key that follow a newer record of another partition. A merge
// has such records only if the timestamps within a partition do not rise.
type mergeOrder struct {
	late int64

	partition      int32     // It is the partition of the last record.
	newest, passed time.Time // passed is what newest was when the merge came to that partition.
}

func (o *mergeOrder) add(r *kgo.Record) {
	if r.Partition != o.partition {
		o.partition, o.passed = r.Partition, o.newest
	}
	if r.Key != nil && r.Timestamp.Before(o.passed) {
		o.late++
	}
	if r.Timestamp.After(o.newest) {
		o.newest = r.Timestamp
	}
}

func (c *copier) say(format string, args ...any) { fmt.Fprintf(c.Env.Err, format+"\n", args...) }

func (c *copier) printAssumptions() {
	if c.target.placesByKey {
		c.say("note: the keys are placed by the partitioner %s. The partitions of %s are merged by timestamp, and each keeps its order. "+
			"If a key is in several partitions, the copy assumes that its newer records have later timestamps",
			cmp.Or(c.Partitioner, "java"), c.Source)
	}
	if c.target.config.TimestampLogAppend {
		c.say("warning: %s has message.timestamp.type=LogAppendTime, so the records get the time of the copy. To keep their timestamps, "+
			"copy with -c message.timestamp.type=CreateTime, and change the setting afterwards", c.Target)
	}
}

func (c *copier) printWarnings(took time.Duration) {
	warning := partitionerWarning(&c.origin, cmp.Or(c.Partitioner, "java"), c.Partitioner != "")
	if warning != "" && len(c.target.written) > 1 {
		c.say("warning: %s", warning)
	}
	if keysMayBeSpread(&c.origin) && c.order.late > 0 {
		c.say("warning: the timestamps within the partitions of %s do not always rise, so %s copied after newer records of other "+
			"partitions. A key that was in several partitions may end with an older value",
			c.Source, plural.Phrase(c.order.late, "record was", "records were"))
	}
	if c.source.config.Compact && took.Milliseconds() > c.source.config.DeleteRetentionMs {
		c.say("warning: the copy took longer than delete.retention.ms of %s. If compaction has removed a tombstone meanwhile, "+
			"the copy may have the deleted key", c.Source)
	}
	if c.droppedConditions > 0 {
		c.say("note: the headers gregor.expect and gregor.together were removed from %s",
			plural.Count(c.droppedConditions, "record"))
	}
}

func (c *copier) howToBeginAgain() string {
	steps := "gregor topic delete " + c.Target
	if c.target.config.Protected {
		steps = fmt.Sprintf("gregor config set %s %s=false and %s", c.Target, config.TopicProtected, steps)
	}
	if c.target.existed {
		steps += ", create the topic again"
	}
	return fmt.Sprintf("%s is not a complete copy. To begin again, run %s, and repeat this command.", c.Target, steps)
}

// failure adds to an error what the copy leaves behind.
func (c *copier) failure(ctx context.Context, err error, outcome string) error {
	if ctx.Err() != nil {
		c.say("gregor: the copy was interrupted. %s", outcome)
		return command.ExitStatus(cmp.Or(kafka.SignalStatus(ctx), 1))
	}
	return errors.Join(err, errors.New(outcome))
}
