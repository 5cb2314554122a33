// SPDX-License-Identifier: Apache-2.0

package client

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client/bounded"
)

// notForShareGroups are the properties that Java's share consumer refuses (ShareConsumerConfig.java).
var notForShareGroups = []string{
	"auto.offset.reset", "enable.auto.commit", "group.instance.id", "isolation.level", "partition.assignment.strategy",
	"interceptor.classes", "session.timeout.ms", "heartbeat.interval.ms", "group.protocol", "group.remote.assignor",
}

// ShareConsumer joins the share group group.id with the properties of Java's share consumer.
func (p Properties) ShareConsumer(warnings io.Writer, topic string, more ...kgo.Opt) (*ShareConsumer, error) {
	for _, name := range notForShareGroups {
		if _, set := p[name]; set {
			return nil, fmt.Errorf("%s cannot be set when using a share group.", name)
		}
	}
	plain := maps.Clone(p)
	delete(plain, "group.id")
	plain["metadata.max.age.ms"] = cmp.Or(p["metadata.max.age.ms"], fmt.Sprint(memberMetadataAge.Milliseconds()))
	opts, _, err := plain.ConsumerOptions(warnings)
	if err != nil {
		return nil, err
	}
	if err := plain.apply([]setting{
		{"max.poll.records", 1, anyInt, func(v int64) { opts = append(opts, kgo.ShareMaxRecords(int32(v))) }},
	}); err != nil {
		return nil, err
	}
	switch mode := plain["share.acquire.mode"]; strings.ToLower(mode) {
	case "", "batch_optimized":
	case "record_limit":
		opts = append(opts, kgo.ShareMaxRecordsStrict())
	default:
		return nil, fmt.Errorf("Invalid value %s for configuration share.acquire.mode: it must be batch_optimized or record_limit", mode)
	}
	return NewShareConsumer(append(opts, more...), strings.TrimSpace(p["group.id"]), topic)
}

// ShareConsumer is a member of a share group that reports failed acknowledgements. Records that were
// not acknowledged (kgo.Record.Ack) are accepted by the next Poll, and released by Close.
type ShareConsumer struct {
	cl      *kgo.Client
	group   string
	checked bool // the type of the group; owned by the caller of Poll

	mu     sync.Mutex // guards failed; a leaf
	failed error      // the first one since the last Flush
}

// NewShareConsumer joins a share group.
func NewShareConsumer(opts []kgo.Opt, group string, topics ...string) (*ShareConsumer, error) {
	if group == "" {
		return nil, WithMessage(kerr.InvalidGroupID, nil)
	}
	c := &ShareConsumer{group: group}
	var err error
	opts = slices.Concat([]kgo.Opt{kgo.MetadataMaxAge(memberMetadataAge)}, opts)
	c.cl, err = bounded.NewClient(append(opts, kgo.ShareGroup(group), kgo.ConsumeTopics(topics...),
		kgo.ShareAckCallback(c.acknowledged))...)
	if err != nil {
		return nil, err
	}
	return c, nil
}

// NoPrefetch has a share consumer acquire records only while it polls. Each acquisition counts
// towards the delivery limit of a record, even if the program ends before it has seen the record.
func NoPrefetch() kgo.Opt { return kgo.MaxConcurrentFetches(0) }

func (c *ShareConsumer) acknowledged(_ *kgo.Client, results kgo.ShareAckResults) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.failed = cmp.Or(c.failed, results.Error())
}

// Poll waits for records, and returns at most limit; all if limit is not positive. An error is one
// that does not pass by itself. The end of ctx is none.
func (c *ShareConsumer) Poll(ctx context.Context, wait time.Duration, limit int) ([]*kgo.Record, error) {
	poll, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	fetches := bounded.Poll(poll, c.cl, limit)
	for _, f := range fetches.Errors() {
		if ctx.Err() == nil && !IsTransient(f.Err) && !kerr.IsRetriable(f.Err) {
			return nil, f.Err
		}
	}
	if fetches.NumRecords() == 0 && !c.checked {
		return nil, c.checkType(ctx)
	}
	c.checked = true
	return fetches.Records(), nil
}

// checkType returns an error if the group is of another type. Only the message tells that from a
// group that does not exist yet.
//
// Differs from Kafka, whose consumer waits for ever, as franz-go's does.
func (c *ShareConsumer) checkType(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	req := kmsg.NewPtrShareGroupDescribeRequest()
	req.GroupIDs = []string{c.group}
	if resp, err := req.RequestWith(ctx, c.cl); err == nil && len(resp.Groups) == 1 {
		refused := CodeError(resp.Groups[0].ErrorCode, resp.Groups[0].ErrorMessage)
		// Style exception: Kafka has one error code for both cases.
		if refused != nil && strings.HasSuffix(refused.Error(), "is not a share group.") {
			return refused
		}
		c.checked = !IsRetriable(refused)
	}
	return nil
}

// ackTimeout is the default duration of a lock, after which an acknowledgement is refused anyway.
const ackTimeout = 30 * time.Second

// Flush waits for the results of the acknowledgements so far, even if ctx has ended. After an error
// records may be delivered again.
func (c *ShareConsumer) Flush(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), ackTimeout)
	defer cancel()
	err := c.cl.FlushAcks(ctx)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.failed != nil {
		err = c.failed
		c.failed = nil
	}
	return WithMessage(err, nil)
}

// Close leaves the group.
func (c *ShareConsumer) Close() { c.cl.Close() }
