// SPDX-License-Identifier: Apache-2.0

// Package store keeps a registry's state in the schemas topic: every instance
// reads it, and one elected instance writes it.
package store

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client"
	"gregor/internal/service/registry/subjects"
)

// DefaultTopic is the default of kafkastore.topic.
const DefaultTopic = "_schemas"

const (
	pollInterval = time.Second
	fetchTimeout = 10 * time.Second
	fetchBytes   = 8 << 20
	retryBackoff = 50 * time.Millisecond
)

// Config describes the topic and how to reach it.
type Config struct {
	Client       []kgo.Opt
	Topic        string
	Replicas     int // of a new topic; 0: three, or as many as there are brokers
	DefaultLevel string
	Log          *slog.Logger
}

// Reader follows the topic. It sends its own fetch requests, because a consumer
// cannot tell that it is at the end if compaction has removed the last records.
//
// Concurrency: one loop owns the fields below done, and publishes snapshots.
type Reader struct {
	config   Config
	client   *kgo.Client
	snapshot atomic.Pointer[snapshot]
	requests chan chan error
	stop     context.CancelFunc
	done     chan struct{}

	state       *subjects.State
	next        int64
	topicID     kadm.TopicID
	leader      *kgo.Broker // nil: unknown
	leaderEpoch int32
}

type snapshot struct {
	state   *subjects.State
	topicID kadm.TopicID
	next    int64
}

// NewReader starts to read the topic, which need not exist.
func NewReader(c Config) (*Reader, error) {
	cl, err := kgo.NewClient(c.Client...)
	if err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(context.Background())
	r := &Reader{config: c, client: cl, requests: make(chan chan error, 1024), stop: stop, done: make(chan struct{}), state: subjects.NewState(c.DefaultLevel)}
	r.snapshot.Store(&snapshot{next: -1})
	go r.run(ctx)
	return r, nil
}

// Close stops the reader.
func (r *Reader) Close() {
	r.stop()
	r.client.Close()
	<-r.done
}

// State returns the latest snapshot, or nil until the topic has been read to its end.
func (r *Reader) State() *subjects.State { return r.snapshot.Load().state }

// Sync returns when State has all changes that were acknowledged before the call.
func (r *Reader) Sync(ctx context.Context) error {
	var last error
	for {
		err := r.request(ctx)
		if err == nil {
			return nil
		}
		if last == nil || ctx.Err() == nil {
			last = err
		}
		if errors.Is(err, errDeleted) {
			return fmt.Errorf("topic %s: %w", r.config.Topic, err)
		}
		if errors.Is(err, kgo.ErrClientClosed) || !Pause(ctx, retryBackoff) {
			return fmt.Errorf("cannot read topic %s: %w", r.config.Topic, last)
		}
	}
}

// Pause waits, and returns false if ctx ends first.
func Pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}

func (r *Reader) request(ctx context.Context) error {
	requests, result := r.requests, make(chan error, 1)
	for {
		select {
		case requests <- result:
			requests = nil
		case err := <-result:
			return err
		case <-r.done:
			return kgo.ErrClientClosed
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// await returns when State includes the record at an offset.
func (r *Reader) await(ctx context.Context, offset int64) error {
	for backoff := time.Millisecond; ; backoff = min(2*backoff, retryBackoff) {
		if err := r.Sync(ctx); err != nil || r.snapshot.Load().next > offset {
			return err
		}
		if !Pause(ctx, backoff) {
			return ctx.Err()
		}
	}
}

// run answers all requests that wait with one fetch.
func (r *Reader) run(ctx context.Context) {
	defer close(r.done)
	for failures := 0; ; {
		var waiting []chan error
		select {
		case <-ctx.Done():
			return
		case <-time.After(pollInterval):
		case first := <-r.requests:
			waiting = append(waiting, first)
		}
		for range len(r.requests) {
			waiting = append(waiting, <-r.requests)
		}
		err := r.catchUp(ctx)
		failures++
		if err == nil {
			failures = 0
		} else if failures == 5 {
			r.config.Log.Warn("cannot read the schemas topic", "topic", r.config.Topic, "error", err)
		}
		for _, result := range waiting {
			result <- err
		}
	}
}

func (r *Reader) catchUp(ctx context.Context) (err error) {
	for atEnd := false; !atEnd; {
		if atEnd, err = r.readMore(ctx); err != nil {
			r.leader = nil
			return err
		}
	}
	if old := r.snapshot.Load(); old.next != r.next || old.topicID != r.topicID {
		r.snapshot.Store(&snapshot{r.state.Snapshot(), r.topicID, r.next})
	}
	return nil
}

func (r *Reader) readMore(ctx context.Context) (atEnd bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	if r.leader == nil {
		if err := r.locate(ctx); err != nil || r.leader == nil {
			return true, err
		}
	}
	response, err := r.fetch(ctx)
	if err != nil {
		return false, err
	}
	options := kgo.ProcessFetchPartitionOpts{Offset: r.next, IsolationLevel: kgo.ReadCommitted(), Topic: r.config.Topic}
	fetched, next := kgo.ProcessFetchPartition(options, response, kgo.DefaultDecompressor(), nil)
	switch {
	case errors.Is(fetched.Err, kerr.OffsetOutOfRange):
		return false, cmp.Or(r.restart(ctx), fetched.Err)
	case fetched.Err != nil:
		return false, fetched.Err
	case next <= r.next && next < response.LastStableOffset:
		return false, fmt.Errorf("the broker returns no records at offset %d", r.next)
	}
	for _, record := range fetched.Records {
		if err := r.state.Apply(subjects.Record{Key: record.Key, Value: bytes.Clone(record.Value)}); err != nil {
			r.config.Log.Warn("skipping an invalid record", "topic", r.config.Topic, "offset", record.Offset, "error", err)
		}
	}
	r.next = next
	return next >= response.LastStableOffset, nil
}

// locate finds the partition's leader. There is none if the topic has never existed.
func (r *Reader) locate(ctx context.Context) error {
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = []kmsg.MetadataRequestTopic{{Topic: &r.config.Topic}}
	response, err := request.RequestWith(ctx, r.client)
	if err != nil || len(response.Topics) != 1 {
		return cmp.Or(err, errIncomplete)
	}
	topic := response.Topics[0]
	switch {
	case topic.ErrorCode == kerr.UnknownTopicOrPartition.Code && r.next == 0:
		return nil
	case topic.ErrorCode == kerr.UnknownTopicOrPartition.Code:
		return errDeleted
	case topic.ErrorCode != 0:
		return client.CodeError(topic.ErrorCode, nil)
	case len(topic.Partitions) != 1:
		return fmt.Errorf("it must have 1 partition, not %d", len(topic.Partitions))
	case topic.Partitions[0].Leader < 0:
		return kerr.LeaderNotAvailable
	case topic.TopicID != r.topicID && r.next > 0:
		r.reset(0)
	}
	r.topicID, r.leaderEpoch, r.leader = topic.TopicID, topic.Partitions[0].LeaderEpoch, r.client.Broker(int(topic.Partitions[0].Leader))
	return nil
}

var (
	errIncomplete = errors.New("the broker's response is incomplete")
	errDeleted    = errors.New("it was deleted; save the schemas from GET /schemas, and restart the registry to begin with an empty topic")
)

func (r *Reader) fetch(ctx context.Context) (*kmsg.FetchResponseTopicPartition, error) {
	partition := kmsg.NewFetchRequestTopicPartition()
	partition.FetchOffset, partition.PartitionMaxBytes, partition.CurrentLeaderEpoch = r.next, fetchBytes, r.leaderEpoch
	request := kmsg.NewPtrFetchRequest()
	request.IsolationLevel, request.ReplicaID, request.SessionEpoch = 1, -1, -1
	request.Topics = []kmsg.FetchRequestTopic{{Topic: r.config.Topic, TopicID: r.topicID, Partitions: []kmsg.FetchRequestTopicPartition{partition}}}
	response, err := request.RequestWith(ctx, r.leader)
	if err != nil {
		return nil, err
	}
	if len(response.Topics) != 1 || len(response.Topics[0].Partitions) != 1 {
		return nil, cmp.Or(kerr.ErrorForCode(response.ErrorCode), errIncomplete)
	}
	return &response.Topics[0].Partitions[0], nil
}

// restart continues at the start of the log.
func (r *Reader) restart(ctx context.Context) error {
	offsets, err := kadm.NewClient(r.client).ListStartOffsets(ctx, r.config.Topic)
	if err = cmp.Or(err, offsets.Error()); err == nil {
		r.reset(offsets[r.config.Topic][0].Offset)
	}
	return err
}

func (r *Reader) reset(offset int64) {
	if r.next > 0 {
		r.config.Log.Error("the schemas topic was truncated or deleted; reading it again", "topic", r.config.Topic)
	}
	r.state, r.next = subjects.NewState(r.config.DefaultLevel), offset
}
