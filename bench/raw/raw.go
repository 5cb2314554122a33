// SPDX-License-Identifier: Apache-2.0

// Package raw is a client of Kafka's protocol that needs little CPU time, because it encodes a request once and sends it many times.
package raw

import (
	"crypto/rand"
	"encoding/binary"
	"hash/crc32"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const produceVersion = 7

var (
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
	formatter  = kmsg.NewRequestFormatter(kmsg.FormatterClientID("bench"))
)

// Batch returns a batch of n records that have the same random value. It has no producer id, so a broker accepts it repeatedly.
func Batch(n, size int) []byte {
	value := make([]byte, size)
	rand.Read(value)
	return KeyedBatch(n, func(int) []byte { return nil }, value)
}

// KeyedBatch is Batch with a key for each record and a given value.
func KeyedBatch(n int, key func(i int) []byte, value []byte) []byte {
	return BatchOf(n, key, func(int) []byte { return value })
}

// BatchOfValues is Batch with a record for each value.
func BatchOfValues(values [][]byte) []byte {
	return BatchOf(len(values), func(int) []byte { return nil }, func(i int) []byte { return values[i] })
}

// BatchOf is Batch with a key and a value for each record.
func BatchOf(n int, key, value func(i int) []byte) []byte {
	records := make([]byte, 0, n*(len(value(0))+32))
	for i := range n {
		r := kmsg.Record{OffsetDelta: int32(i), Key: key(i), Value: value(i)}
		r.Length = int32(len(r.AppendTo(records)) - len(records) - 1)
		records = r.AppendTo(records)
	}
	now := time.Now().UnixMilli()
	b := kmsg.RecordBatch{
		Magic: 2, PartitionLeaderEpoch: -1, LastOffsetDelta: int32(n - 1), FirstTimestamp: now, MaxTimestamp: now,
		ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1, NumRecords: int32(n), Records: records,
	}
	b.Length = int32(len(b.AppendTo(nil)) - 12)
	encoded := b.AppendTo(nil)
	binary.BigEndian.PutUint32(encoded[17:], crc32.Checksum(encoded[21:], castagnoli))
	return encoded
}

// Produce returns an encoded request that appends the batch to each of the partitions.
func Produce(topic string, partitions []int32, batch []byte, acks int16) []byte {
	return ProduceEach(topic, partitions, func(int32) []byte { return batch }, acks)
}

// ProduceEach is Produce with a batch of its own for each partition.
func ProduceEach(topic string, partitions []int32, batch func(partition int32) []byte, acks int16) []byte {
	t := kmsg.ProduceRequestTopic{Topic: topic}
	for _, p := range partitions {
		t.Partitions = append(t.Partitions, kmsg.ProduceRequestTopicPartition{Partition: p, Records: batch(p)})
	}
	r := kmsg.ProduceRequest{Version: produceVersion, Acks: acks, TimeoutMillis: 30_000, Topics: []kmsg.ProduceRequestTopic{t}}
	return formatter.AppendRequest(nil, &r, 1)
}
