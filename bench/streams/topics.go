// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	partitions = 4
	keys       = 100_000
	valueBytes = 100
)

// fill creates a topic if needed, and adds records of random letters, 10,000 for each second of event time.
func (b *bench) fill(ctx context.Context, topic string, records, distinct, valueBytes int) error {
	if _, err := kadm.NewClient(b.client).CreateTopic(ctx, partitions, -1, nil, topic); err != nil &&
		!errors.Is(err, kerr.TopicAlreadyExists) {
		return fmt.Errorf("creating %s: %w", topic, err)
	}
	const step = time.Second / 10_000
	random, start := rand.New(rand.NewPCG(1, 2)), time.Now().Add(-time.Duration(records)*step).Truncate(time.Minute)
	letters := make([]byte, 4<<20)
	for i := range letters {
		letters[i] = byte('a' + random.IntN(26))
	}
	sent := kgo.AbortingFirstErrPromise(b.client)
	for i := range records {
		b.client.Produce(ctx, &kgo.Record{
			Topic: topic, Key: fmt.Appendf(nil, "key-%d", random.IntN(distinct)),
			Value: letters[random.IntN(len(letters)-valueBytes):][:valueBytes], Timestamp: start.Add(time.Duration(i) * step),
		}, sent.Promise())
	}
	return sent.Err()
}

// checkRun returns an error unless an application has committed all its input and has written output.
// The number of records includes those of a repartition topic, and input does not.
func (b *bench) checkRun(ctx context.Context, id, out string, records, input int) error {
	adm := kadm.NewClient(b.client)
	offsets, err := adm.FetchOffsets(kadm.RequireStable(ctx), id)
	if err != nil {
		return err
	}
	ends, err := adm.ListEndOffsets(ctx, out)
	if err != nil {
		return err
	}
	var read, written int64
	offsets.Each(func(o kadm.OffsetResponse) { read += o.At })
	ends.Each(func(o kadm.ListedOffset) { written += o.Offset })
	if read != int64(records) || written < int64(min(input, keys)/2) {
		return fmt.Errorf("it has committed %d of %d records and written %d", read, records, written)
	}
	return nil
}

func (b *bench) deleteTopics(ctx context.Context, prefix string) error {
	adm := kadm.NewClient(b.client)
	topics, err := adm.ListTopics(ctx)
	if err == nil {
		_, err = adm.DeleteTopics(ctx, slices.DeleteFunc(topics.Names(), func(t string) bool {
			return !strings.HasPrefix(t, prefix+"-")
		})...)
	}
	return err
}
