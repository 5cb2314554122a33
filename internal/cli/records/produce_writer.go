// SPDX-License-Identifier: Apache-2.0

package records

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/plural"
	"gregor/internal/cli/command"
	"gregor/internal/cli/kafka"
	"gregor/internal/client"
	"gregor/internal/client/bykey"
	"gregor/internal/service/recordtext"
)

const (
	// DeliveryTimeout is how long a record may wait for its acknowledgement.
	DeliveryTimeout = 6 * command.RequestTimeout
	// compressorLinger lets the batches of a copy fill, so that they compress as well as those of its source.
	compressorLinger = 500 * time.Millisecond
	// maxGrownPartitions keeps a mistyped line from creating a huge topic.
	maxGrownPartitions = 1000
)

// errDeliveryFailed ends the input after the brokers have refused an earlier record. finish returns the cause.
var errDeliveryFailed = errors.New("a record was not delivered")

// topicWriter sends the records of gregor produce and gregor topic copy. It creates the topic at the first record.
//
// One goroutine calls send or sendCopy, then finish, then close. The callbacks of the sender and the goroutine of watch use only
// the counters, fail, and fields that change while no record is on its way.
type topicWriter struct {
	*command.Connection
	TopicFacts
	codec  kgo.CompressionCodec
	hasher kgo.PartitionerHasher // nil: Java's
	// compressor replaces the codec unless it is nil.
	compressor kgo.Compressor
	// placedTombstone is set once a hash has chosen among several partitions for a tombstone.
	placedTombstone bool
	// mayGrow lets a topic that this writer has created get the partitions that records name. It ends with the first
	// record that names none, because more partitions would send its key elsewhere.
	mayGrow bool
	created bool
	expiry  retentionCheck

	sender *client.Sender // nil before the first record
	copies *recordBuffer  // It holds the records of sendCopy.
	// ctx outlasts a signal, so that what was read is still sent. It ends with the first record that fails.
	ctx                context.Context
	fail               context.CancelCauseFunc
	release            context.CancelFunc
	sent, acknowledged atomic.Int64
	watching           sync.WaitGroup
}

func newTopicWriter(ctx context.Context, c *command.Connection, topic string, codec kgo.CompressionCodec) (*topicWriter, error) {
	facts, err := DescribeTarget(ctx, c, topic)
	if err != nil {
		return nil, err
	}
	w := &topicWriter{Connection: c, TopicFacts: facts, codec: codec, expiry: retentionCheck{topic: topic, warnings: c.Env.Err}}
	w.copies = newRecordBuffer(w.onResult)
	ctx, w.release = kafka.Outlast(ctx, DeliveryTimeout)
	w.ctx, w.fail = context.WithCancelCause(ctx)
	w.watching.Go(func() { w.watch(topic) })
	return w, nil
}

// send keeps the record until it has its result.
func (w *topicWriter) send(r *kgo.Record) error { return w.produce(r, w.onResult) }

// sendCopy keeps only the headers of the record.
func (w *topicWriter) sendCopy(r *kgo.Record) error {
	held, onResult, err := w.copies.hold(w.ctx, r)
	if err != nil {
		return errDeliveryFailed
	}
	return w.produce(held, onResult)
}

func (w *topicWriter) produce(r *kgo.Record, onResult func(*kgo.Record, error)) error {
	if w.ctx.Err() != nil {
		return errDeliveryFailed
	}
	if bykey.HasCondition(r) {
		return errConditionHeader
	}
	if err := w.prepareTopic(r); err != nil {
		return err
	}
	// Only the broker knows whether a compressed record fits, or one within a few bytes of the limit.
	if w.limit > 0 && len(r.Key)+len(r.Value) > w.limit && w.codec == kgo.NoCompression() && w.compressor == nil {
		return w.TooLarge(r)
	}
	hasTimestamp := !r.Timestamp.IsZero() // Other records are new, and need no look at the clock.
	if hasTimestamp && w.created && w.retention.deletesSoon(r, time.Now()) {
		if err := w.keepOldRecords(); err != nil {
			return err
		}
	}
	if hasTimestamp {
		if err := w.expiry.sending(r, w.retention, time.Now()); err != nil {
			return err
		}
	}
	if w.sender == nil {
		if err := w.connect(); err != nil {
			return err
		}
	}
	if r.Value == nil && r.Key != nil && r.Partition == recordtext.AnyPartition && w.partitions > 1 {
		w.placedTombstone = true
	}
	r.Topic = w.name
	w.sent.Add(1)
	w.sender.Produce(w.ctx, r, onResult)
	return nil
}

func (w *topicWriter) onResult(r *kgo.Record, err error) {
	switch {
	case err == nil:
		w.expiry.acknowledged(r, w.retention)
		w.acknowledged.Add(1)
	case errors.Is(err, kerr.MessageTooLarge):
		w.fail(w.TooLarge(r))
	default:
		w.fail(err)
	}
}

// prepareTopic makes sure that the topic exists, and has the record's partition.
func (w *topicWriter) prepareTopic(r *kgo.Record) (err error) {
	// The first record may come long after the start. A topic that somebody has created meanwhile must not be changed.
	if !w.exists() {
		if w.TopicFacts, err = DescribeTarget(w.ctx, w.Connection, w.name); err != nil {
			return err
		}
	}
	// A refusal must leave no topic behind, because the next run would take it for one whose retention somebody has chosen.
	if !w.exists() && w.retention.deletesSoon(r, time.Now()) {
		if err := checkMayRemoveAgeLimit(w.ctx, w.Connection, w.name); err != nil {
			return w.cannotKeepOldRecords(err)
		}
	}
	if !w.exists() {
		if w.TopicFacts, err = createTarget(w.ctx, w.Connection, w.name); err != nil {
			return err
		}
		w.created = true
		fmt.Fprintf(w.Env.Err, "created topic %s with %s\n", w.name, plural.Count(w.partitions, "partition"))
	}

	partition := r.Partition
	switch {
	case partition == recordtext.AnyPartition:
		w.mayGrow = false
		return nil
	case partition >= 0 && int(partition) < w.partitions:
		return nil
	case partition >= 0 && partition < maxGrownPartitions && w.created && w.mayGrow:
		return w.grow(int(partition) + 1)
	}
	missing := missingPartition(w.name, partition, w.partitions)
	if w.mayGrow {
		return fmt.Errorf("%w. Add partitions with gregor topic grow, or let the keys decide with --repartition", missing)
	}
	return missing
}

// keepOldRecords turns off the retention by age of a topic that this writer has created, and for which nobody has chosen one.
func (w *topicWriter) keepOldRecords() error {
	if w.flush() != nil {
		return errDeliveryFailed
	}
	if err := removeAgeLimit(w.ctx, w.Connection, w.name); err != nil {
		return w.cannotKeepOldRecords(err)
	}
	w.retention.millis = -1
	fmt.Fprintf(w.Env.Err, "set retention.ms=-1 on %s, so that it keeps the old records of the input; "+
		"to limit its size later, use gregor config set\n", w.name)
	return nil
}

func (w *topicWriter) cannotKeepOldRecords(cause error) error {
	return fmt.Errorf("retention may soon delete the old records of the input, and retention.ms of %s cannot be changed: %w. "+
		"Use a topic that was created with gregor topic create -c retention.ms=-1, or add --new-timestamps", w.name, cause)
}

// grow replaces the sender, whose clients would learn of the new partitions only later.
func (w *topicWriter) grow(partitions int) error {
	if w.flush() != nil {
		return errDeliveryFailed
	}
	if w.sender != nil {
		w.sender.Close()
		w.sender = nil
	}
	if err := growTarget(w.ctx, w.Connection, w.name, partitions); err != nil {
		return err
	}
	w.partitions = partitions
	fmt.Fprintf(w.Env.Err, "extended %s to %d partitions, as the input needs\n", w.name, partitions)
	return nil
}

func (w *topicWriter) connect() error {
	opts, err := w.Options()
	if err != nil {
		return err
	}
	// There is no kgo.RecordDeliveryTimeout, because watch has the timeout.
	opts = append(opts, kgo.UnknownTopicRetries(20), kgo.ProducerBatchCompression(w.codec),
		kgo.RecordPartitioner(explicitOrDefault{hasher: w.hasher}))
	if w.compressor != nil {
		opts = append(opts, kgo.WithCompressor(w.compressor), kgo.ProducerLinger(compressorLinger))
	}
	w.sender, err = client.NewSender(opts, client.Limits{Batch: w.BatchBytes(), Delivery: DeliveryTimeout})
	return err
}

// flush returns the first failure of a record.
func (w *topicWriter) flush() error {
	if w.sender != nil {
		if err := w.sender.Flush(w.ctx); err != nil {
			w.fail(err)
		}
	}
	return context.Cause(w.ctx)
}

// finish waits for all records. It takes the error that has ended the input, and returns what went wrong.
func (w *topicWriter) finish(inputErr error) error {
	if errors.Is(inputErr, errDeliveryFailed) {
		inputErr = nil
	}
	err := w.flush()
	w.expiry.report(w.retention)
	return errors.Join(inputErr, w.explainRefusal(err))
}

// explainRefusal derives the reason from the topic's settings, because franz-go does not pass on that of the broker.
func (w *topicWriter) explainRefusal(err error) error {
	switch {
	case errors.Is(err, kerr.PolicyViolation):
		return errors.New("the topic is read-only: it is a mirror (see gregor link status), or has gregor.read.only=true")
	case errors.Is(err, kerr.InvalidTimestamp):
		return fmt.Errorf("the timestamp of a record is out of the range that %s accepts; raise its message.timestamp.before.max.ms or message.timestamp.after.max.ms", w.name)
	case !errors.Is(err, kerr.InvalidRecord):
		return w.ExplainError(ExplainDeniedWrite(w.name, err))
	}

	reason := w.ExplainError(err).Error()
	if len(w.checked) > 0 {
		reason = "the brokers have refused a record. " + describeChecks(w.name, w.checked) +
			" (see gregor schema list, gregor schema validate and gregor produce --encode)"
		if w.compacted {
			reason += ". A compacted topic also needs keys"
		}
	}
	if w.conditional {
		reason += ". With gregor.keys=conditional, a key must be in the partition that --partitioner java chooses"
	}
	return errors.New(reason)
}

func (w *topicWriter) close() {
	w.fail(nil)
	w.release()
	w.watching.Wait()
	if w.sender != nil {
		w.sender.Close()
	}
}

// watch says that records are waiting if none is acknowledged for a whole period, and fails them after deliveryTimeout.
func (w *topicWriter) watch(topic string) {
	var sentBefore, acknowledgedBefore int64
	var stalled time.Duration
	for tick := time.Tick(command.NoticeDelay); ; {
		select {
		case <-w.ctx.Done():
			return
		case <-tick:
		}
		acknowledged := w.acknowledged.Load()
		sent := w.sent.Load()
		stalled += command.NoticeDelay
		waiting := plural.Count(sent-acknowledged, "record")
		switch {
		case acknowledged > acknowledgedBefore || acknowledged >= sentBefore:
			stalled = 0
		case stalled == command.NoticeDelay:
			fmt.Fprintf(w.Env.Err, "waiting for the brokers to acknowledge %s; gregor cluster status shows whether %s lacks a leader or replicas\n", waiting, topic)
		case stalled >= DeliveryTimeout:
			w.fail(fmt.Errorf("the brokers have not acknowledged %s within %s; some may have been written", waiting, DeliveryTimeout))
		}
		sentBefore, acknowledgedBefore = sent, acknowledged
	}
}

// explicitOrDefault sends a record to the partition that it names, and otherwise where Java's producer would with the hasher.
type explicitOrDefault struct {
	kgo.TopicBackupPartitioner
	hasher kgo.PartitionerHasher
}

func (p explicitOrDefault) ForTopic(topic string) kgo.TopicPartitioner {
	byDefault := kgo.UniformBytesPartitioner(64<<10, true, true, p.hasher).ForTopic(topic)
	return explicitOrDefault{TopicBackupPartitioner: byDefault.(kgo.TopicBackupPartitioner)}
}

func (p explicitOrDefault) RequiresConsistency(r *kgo.Record) bool {
	return r.Partition != recordtext.AnyPartition || p.TopicBackupPartitioner.RequiresConsistency(r)
}

func (p explicitOrDefault) PartitionByBackup(r *kgo.Record, partitions int, backup kgo.TopicBackupIter) int {
	if r.Partition != recordtext.AnyPartition {
		return int(r.Partition)
	}
	return p.TopicBackupPartitioner.PartitionByBackup(r, partitions, backup)
}
