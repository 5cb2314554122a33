// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package model

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// compressForMany lets one broker compress large batches of many producers at once, at a high level.
// The memory of an encoder is then needed many times, which the small batches of the model do not show.
func (c *cluster) compressForMany() error {
	const topic, producers, valueBytes = "compressed", 40, 200_000
	const patience = 5 * time.Minute
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()

	admin := kadm.NewClient(c.Client())
	defer admin.Close()
	settings := map[string]*string{
		"compression.type":       new([]string{"gzip", "lz4", "zstd"}[c.world.Seed%3]),
		"compression.gzip.level": new("9"), "compression.lz4.level": new("17"), "compression.zstd.level": new("19"),
	}
	if _, err := admin.CreateTopic(ctx, 1, 1, settings, topic); err != nil {
		return err
	}

	var value []byte
	for random := rand.New(rand.NewPCG(c.world.Seed, 0)); len(value) < valueBytes; {
		value = fmt.Appendf(value, `{"user": %d, "event": "click"}`, random.Uint32())
	}

	results := make([]error, producers)
	var producing sync.WaitGroup
	for i := range results {
		producing.Go(func() {
			client := c.Client(
				kgo.UnknownTopicRetries(-1), kgo.DisableIdempotentWrite(), kgo.ProducerBatchCompression(kgo.NoCompression()),
				kgo.ProduceRequestTimeout(patience), // On a busy machine, each retry would add to the broker's backlog.
			)
			defer client.Close()
			results[i] = client.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: value}).FirstErr()
		})
	}
	producing.Wait()
	return errors.Join(results...)
}
