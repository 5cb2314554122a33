// SPDX-License-Identifier: Apache-2.0

package task

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/connect"
	"gregor/internal/client"
	"gregor/internal/client/bykey"
	"gregor/internal/client/topics"
)

// route returns the record to write for a dead letter: the original, the letter itself if it is still bad, or nil.
func (r *replay) route(ctx context.Context, l *kgo.Record) (*kgo.Record, error) {
	if owner := lastHeader(l, contextPrefix+"connector.name"); (owner != "" && owner != r.name()) || l.Offset < r.From {
		return nil, nil
	}
	if r.sentBack[l.Partition].Has(l.Offset) {
		return nil, nil
	}
	log := r.secrets.Logger(r.rt.options.Log).With("partition", l.Partition, "offset", l.Offset)
	if reason := r.obstacle(ctx, l); reason != "" {
		log.Warn("skipping a dead-letter record", "reason", reason)
		r.result.Skipped++
		return nil, nil
	}
	out, problem := r.restore(l)
	if out != nil {
		limit, err := r.limitOf(ctx, out.Topic)
		if err != nil {
			return nil, err
		}
		problem = client.CheckTopicName(out.Topic)
		if size := client.BatchSize(out); limit > 0 && size > limit {
			problem = fmt.Errorf("it is too large: it takes %d bytes, and max.message.bytes of topic %s is %d", size, out.Topic, limit)
		}
	}
	switch {
	case problem != nil:
		log.Warn("a dead-letter record is still bad", "error", problem)
		r.result.Requeued++
		out = l
	case out == nil:
		r.result.Skipped++
	default:
		r.result.Sent[out.Topic]++
	}
	return out, nil
}

// obstacle says why a dead letter can never be replayed.
func (r *replay) obstacle(ctx context.Context, l *kgo.Record) string {
	switch topic := lastHeader(l, contextPrefix+"topic"); {
	case topic == "":
		return "it has no context headers"
	case lastHeader(l, headerOmitted) != "":
		limit := cmp.Or(topics.Setting(ctx, r.client, r.queue, "max.message.bytes"), "unknown")
		return fmt.Sprintf("its data was too large for the queue: it took %.20s bytes, and max.message.bytes of topic %s is %s",
			lastHeader(l, headerOmitted), r.queue, limit)
	case lastHeader(l, contextPrefix+"stage") == stagePoll:
		return "the source itself rejected it"
	case r.isSink() && !r.subscribed(topic): // Whoever may write to the queue must not reach other topics.
		return fmt.Sprintf("the connector does not read topic %q", topic)
	}
	return ""
}

// restore returns the original of a dead letter, or nil if a transform drops it.
func (r *replay) restore(l *kgo.Record) (*kgo.Record, error) {
	partition, err := strconv.ParseInt(lastHeader(l, contextPrefix+"partition"), 10, 32)
	if err != nil {
		partition = -1
	}
	out := &kgo.Record{
		Topic: lastHeader(l, contextPrefix+"topic"), Partition: int32(partition), Timestamp: l.Timestamp, Key: l.Key,
		Value: l.Value,
	}
	out.Headers = slices.DeleteFunc(slices.Clone(l.Headers), func(h kgo.RecordHeader) bool {
		return isContextHeader(h) || h.Key == headerReplay || bykey.IsCondition(h)
	})
	if r.isSink() {
		addHeader(out, headerReplay, r.name())
	}
	if r.isSink() || lastHeader(l, headerFormat) != formatJSON {
		return out, nil
	}
	original, err := parseSourceLetter(out)
	if err != nil {
		return nil, err
	}
	if keep, err := r.chain.encode(&original, out); !keep {
		return nil, err
	}
	return out, nil
}

// parseSourceLetter reverses sourceLetter.
func parseSourceLetter(in *kgo.Record) (r connect.Record, first error) {
	envelope := envelopeConverter()
	decode := func(b []byte) connect.Data {
		d, err := envelope.Decode(in.Topic, nil, b)
		first = cmp.Or(first, err)
		return d
	}
	r = connect.Record{Topic: in.Topic, Partition: in.Partition, Time: in.Timestamp, Key: decode(in.Key), Value: decode(in.Value)}
	for _, h := range in.Headers {
		r.Headers = append(r.Headers, connect.Header{Key: h.Key, Data: decode(h.Value)})
	}
	return r, first
}

// limitOf returns a topic's max.message.bytes, or 0, once it is clear that the topic may be written to.
func (r *replay) limitOf(ctx context.Context, topic string) (int, error) {
	if _, known := r.limits[topic]; !known {
		if !r.Compacted && strings.Contains(topics.Setting(ctx, r.client, topic, "cleanup.policy"), "compact") {
			return 0, fmt.Errorf("topic %s is compacted, so a replayed record would replace newer ones of its key; --compacted allows that", topic)
		}
		r.limits[topic], _ = strconv.Atoi(topics.Setting(ctx, r.client, topic, "max.message.bytes"))
	}
	return r.limits[topic], nil
}
