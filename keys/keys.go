// SPDX-License-Identifier: Apache-2.0

// Package keys reads the records of one key, and appends to a key only if nobody else has done so meanwhile. These are the two
// operations of event sourcing: load an entity's events, decide, and append with optimistic concurrency control.
//
// Reads work with every topic, also on Apache Kafka. They use the brokers' index if the topic has the setting gregor.keys, and
// otherwise scan the topic. They leave out open and aborted transactions. [Topic.Append] needs a topic that was created with
// gregor.keys=conditional.
//
// A key is a string of any bytes, and is compared exactly.
package keys

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/client/bootstrap"
	"gregor/internal/client/bounded"
	"gregor/internal/client/bykey"
	"gregor/internal/client/fetch"
)

// None stands for the last offset of a key that has no record. Pass None to [Topic.Append] to write
// a key's first events.
const None int64 = -1

// Compare these errors with [errors.Is].
var (
	// ErrConflict means that [Topic.Append] wrote nothing, because the key's last record is not at
	// the expected offset. Read the key again, and decide again.
	ErrConflict = bykey.ErrConflict
	// ErrUnknownOutcome means that the events of [Topic.Append] may have been written, or may still
	// be written. You can safely repeat the append with the same expected offset. If the repeated
	// append returns [ErrConflict], look for your events in the key's history, for example by an
	// id, before you repeat the command.
	ErrUnknownOutcome = bykey.ErrUnknownOutcome
	// ErrNotConditional means that [Topic.Append] sent nothing, because the topic does not check
	// conditions. The topic needs gregor.keys=conditional.
	ErrNotConditional = bykey.ErrNotConditional
	// ErrGap means that a read cannot continue from its offset, because the partition's records at
	// that offset have been deleted.
	ErrGap = bykey.ErrGap
	// ErrRecreated means that the topic was deleted and created again. Forget all offsets, and call [Open] again.
	ErrRecreated = fetch.ErrRecreated
)

// Config holds the settings for [Open]. Brokers and Topic are required.
type Config struct {
	// Brokers are bootstrap servers, as host, host:port or NAME://host:port.
	Brokers []string
	// Topic is the name of the topic, which must already exist.
	Topic string
	// Timeout is how long a request is retried, for example during a failover. The default is 30 seconds.
	Timeout time.Duration
	// Kafka holds options for connecting, such as TLS and SASL, and for compression, which is off by default.
	Kafka []kgo.Opt
}

// Event is the content of a record without its key, as passed to [Topic.Append].
type Event struct {
	// Value is the record's value, or nil for a tombstone.
	Value []byte
	// Headers are the record's headers, which are optional.
	Headers []kgo.RecordHeader
	// Time is the record's timestamp. [Topic.Append] replaces the zero time by the current time.
	Time time.Time
}

// Record is an [Event] that was read from a topic, with its partition and offset.
type Record struct {
	Event
	// Partition is the partition that contains the record.
	Partition int32
	// Offset is the record's offset in its partition, or [None] if no record was found.
	Offset int64
}

// Topic is a client that reads and appends the records of one topic by key. [Open] creates a Topic.
// A Topic is safe for concurrent use, so a program needs only one for each topic.
type Topic struct {
	client *kgo.Client
	topic  *bykey.Topic
}

// Open connects to the brokers, and returns a client for an existing topic. The context applies
// only to this call. Call [Topic.Close] to release the connections.
func Open(ctx context.Context, c Config) (*Topic, error) {
	if len(c.Brokers) == 0 || c.Topic == "" || c.Timeout < 0 {
		return nil, errors.New("keys: the Config needs Brokers and a Topic, and its Timeout must not be negative")
	}
	seeds, err := bootstrap.Seeds(strings.Join(c.Brokers, ","))
	if err != nil {
		return nil, fmt.Errorf("keys: %w", err)
	}

	defaults := []kgo.Opt{kgo.ClientID("gregor-keys"), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.DisableClientMetrics()}
	required := []kgo.Opt{kgo.SeedBrokers(seeds...), kgo.RequiredAcks(kgo.AllISRAcks())}
	client, err := bounded.NewClient(slices.Concat(defaults, c.Kafka, required)...)
	if err != nil {
		return nil, fmt.Errorf("keys: %w", err)
	}

	topic, err := bykey.Open(ctx, client, c.Topic, cmp.Or(c.Timeout, 30*time.Second))
	if err != nil {
		client.Close()
		return nil, fmt.Errorf("keys: topic %s: %w", c.Topic, err)
	}
	return &Topic{client, topic}, nil
}

// Close closes the connections. Appends that are waiting for an answer end with [ErrUnknownOutcome].
func (t *Topic) Close() { t.client.Close() }

// History returns all retained records of a key, including tombstones, oldest first. Records from
// different partitions are merged by timestamp. The result last is the offset to pass to
// [Topic.Append]: the offset of the last record, or [None]. Use [Topic.Load] if you must know
// whether older records have been removed.
func (t *Topic) History(ctx context.Context, key string) (records []Record, last int64, _ error) {
	h, err := t.Load(ctx, key)
	return h.Records, h.Last, err
}

// History holds the retained records of one key, as returned by [Topic.Load].
type History struct {
	// Records are the key's records that the topic still contains, including tombstones, oldest
	// first.
	Records []Record
	// Last is the offset to pass to [Topic.Append]: the offset of the last record, or [None].
	Last int64
	// MayBeIncomplete is set if the key may have had more records, so that a state computed from Records may be wrong. The
	// causes are trimming, retention, compaction and an accepted loss in the key's partition. The field is always set for a
	// topic without gregor.keys=conditional.
	MayBeIncomplete bool
}

// Load returns all retained records of a key, oldest first, with the offset to pass to
// [Topic.Append]. Unlike [Topic.History], Load also reports whether some of the key's records may
// have been removed.
func (t *Topic) Load(ctx context.Context, key string) (History, error) {
	h := History{Last: None}
	cursor, err := t.each(ctx, bykey.Query{Key: []byte(key)}, None, func(r Record, _ error) bool {
		h.Records, h.Last = append(h.Records, r), r.Offset
		return true
	})
	if err != nil {
		return History{Last: None}, fmt.Errorf("keys: %w", err)
	}
	h.MayBeIncomplete = cursor.MayBeIncomplete()
	return h, nil
}

// After iterates in bounded memory over a key's records that follow an offset, such as the offset
// of a snapshot. The offset [None] selects the whole history. Any other offset needs a topic that
// has gregor.keys=conditional or only one partition. An error ends the sequence.
func (t *Topic) After(ctx context.Context, key string, offset int64) iter.Seq2[Record, error] {
	return t.read(ctx, bykey.Query{Key: []byte(key)}, offset)
}

// Last returns the newest record of a key, which may be a tombstone. If the key has no record, the Offset is [None].
func (t *Topic) Last(ctx context.Context, key string) (Record, error) {
	for r, err := range t.read(ctx, bykey.Query{Key: []byte(key), Backward: true, Wanted: 1}, None) {
		return r, err
	}
	return Record{Offset: None}, nil
}

func (t *Topic) read(ctx context.Context, q bykey.Query, after int64) iter.Seq2[Record, error] {
	return func(yield func(Record, error) bool) {
		if _, err := t.each(ctx, q, after, yield); err != nil {
			yield(Record{Offset: None}, fmt.Errorf("keys: %w", err))
		}
	}
}

// each returns the cursor with which it has read.
func (t *Topic) each(ctx context.Context, q bykey.Query, after int64, yield func(Record, error) bool) (*bykey.Cursor, error) {
	if after < None || after == math.MaxInt64 {
		return nil, fmt.Errorf("%d is not an offset", after)
	}
	ranges, err := t.topic.Ranges(ctx, q.Key, after)
	if err != nil {
		return nil, err
	}

	for cursor := t.topic.Read(q, ranges); ; {
		r, err := cursor.Next(ctx)
		if r == nil || !yield(Record{Event{r.Value, r.Headers, r.Timestamp}, r.Partition, r.Offset}, nil) {
			return cursor, err
		}
	}
}

// Append writes the events if the key's last record is at the expected offset, and returns the
// offset of the last event. Pass [None] to expect a key without records. If the expectation is
// wrong, the error is [ErrConflict]. The events are written together or not at all, so together
// they must fit into the topic's max.message.bytes.
//
// After any error other than [ErrUnknownOutcome], nothing was written. This rule also holds for the
// errors of the context.
func (t *Topic) Append(ctx context.Context, key string, expected int64, events ...Event) (last int64, _ error) {
	records := make([]*kgo.Record, len(events))
	for i, e := range events {
		records[i] = &kgo.Record{Value: e.Value, Headers: e.Headers, Timestamp: e.Time}
	}

	at, err := t.topic.Append(ctx, []byte(key), expected, records)
	if err != nil {
		return None, fmt.Errorf("keys: %w", err)
	}
	return at.Offset, nil
}
