// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/bench/raw"
)

const stalledConsumers = 100

// besideStalledConsumers runs a load while connections to the first node fetch its records and read nothing.
func besideStalledConsumers(inner load) load {
	return func(ctx context.Context, t *trial, d time.Duration) (outcome, error) {
		request, err := fetchOfNewRecords(ctx, t.topic)
		if err != nil {
			return outcome{}, err
		}

		ctx, disconnect := context.WithCancel(ctx)
		defer disconnect()
		sent := make(chan error, 1)
		go func() { sent <- stall(ctx, t.cluster.bootstrap(), request, d/2) }()

		out, err := inner(ctx, t, d)
		return out, errors.Join(err, <-sent)
	}
}

// fetchOfNewRecords has the Java consumer's limits.
func fetchOfNewRecords(ctx context.Context, of topic) (*kmsg.FetchRequest, error) {
	leaders, err := of.leaders(ctx)
	if err != nil {
		return nil, err
	}
	addr := of.cluster.bootstrap()
	ends, err := of.ends(ctx, addr, leaders[addr])
	if err != nil {
		return nil, err
	}

	asked := kmsg.FetchRequestTopic{Topic: of.name}
	for partition, end := range ends {
		asked.Partitions = append(asked.Partitions, kmsg.FetchRequestTopicPartition{
			Partition: partition, FetchOffset: end, PartitionMaxBytes: 1 << 20,
		})
	}
	return &kmsg.FetchRequest{
		Version: 4, ReplicaID: -1, MaxWaitMillis: 500, MinBytes: 1, MaxBytes: 50 << 20, Topics: []kmsg.FetchRequestTopic{asked},
	}, nil
}

// stall spreads the requests over a time, so that their responses have different records. The end of ctx closes the connections.
func stall(ctx context.Context, addr string, request *kmsg.FetchRequest, over time.Duration) error {
	time.Sleep(over / 2) // A response must have more bytes than the socket's buffers take.
	for range stalledConsumers {
		time.Sleep(over / stalledConsumers)

		conn, err := raw.Dial(ctx, addr)
		if err != nil {
			return err
		}
		if err := conn.Send(request); err != nil {
			return err
		}
	}
	return nil
}
