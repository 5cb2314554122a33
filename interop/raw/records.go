// SPDX-License-Identifier: Apache-2.0

package raw

import (
	"encoding/binary"
	"hash/crc32"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// batchTime is the time of all records, so that both logs hold the same bytes.
var batchTime = time.Now().UnixMilli()

// batchWith makes a batch of two records after change has changed its header.
func batchWith(change func(b *kmsg.RecordBatch)) []byte {
	var records []byte
	for i := range 2 {
		r := kmsg.Record{OffsetDelta: int32(i), Key: []byte("key"), Value: []byte("value")}
		r.Length = int32(len(r.AppendTo(nil)) - 1)
		records = r.AppendTo(records)
	}
	b := kmsg.RecordBatch{PartitionLeaderEpoch: -1, Magic: 2, LastOffsetDelta: 1, FirstTimestamp: batchTime, MaxTimestamp: batchTime,
		ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1, NumRecords: 2, Records: records}
	if change != nil {
		change(&b)
	}
	b.Length = int32(49 + len(b.Records))
	out := b.AppendTo(nil)
	binary.BigEndian.PutUint32(out[17:], crc32.Checksum(out[21:], crc32.MakeTable(crc32.Castagnoli)))
	return out
}

func batch() []byte { return batchWith(nil) }

// brokenBatch has a wrong checksum.
func brokenBatch() []byte {
	b := batch()
	b[len(b)-1]++
	return b
}

// oddBatch is a record set that a client should not send, or seldom sends.
type oddBatch struct {
	name string
	make func(id int64, epoch int16) []byte
}

func odd(name string, change func(b *kmsg.RecordBatch)) oddBatch {
	return oddBatch{name, func(int64, int16) []byte { return batchWith(change) }}
}

func produced(name string, producer int64, producerEpoch int16, sequence int32) oddBatch {
	return odd(name, func(b *kmsg.RecordBatch) {
		b.ProducerID, b.ProducerEpoch, b.FirstSequence = producer, producerEpoch, sequence
	})
}

// oddBatches are sent to a topic each, for a broker that takes one may not read it again.
var oddBatches = []oddBatch{
	{"ordinary", func(int64, int16) []byte { return batch() }},
	{"two", func(int64, int16) []byte { return append(batch(), batch()...) }},
	{"repeated", func(int64, int16) []byte { return batch() }},
	{"trailing", func(int64, int16) []byte { return append(batch(), 1, 2, 3) }},
	odd("magic-1", func(b *kmsg.RecordBatch) { b.Magic = 1 }),
	odd("magic-3", func(b *kmsg.RecordBatch) { b.Magic = 3 }),
	odd("count-3", func(b *kmsg.RecordBatch) { b.NumRecords = 3 }),
	odd("count-1", func(b *kmsg.RecordBatch) { b.NumRecords = 1 }),
	odd("no-records", func(b *kmsg.RecordBatch) { b.NumRecords, b.LastOffsetDelta, b.Records = 0, -1, nil }),
	odd("delta-5", func(b *kmsg.RecordBatch) { b.LastOffsetDelta = 5 }),
	odd("first-offset", func(b *kmsg.RecordBatch) { b.FirstOffset = 7 }),
	odd("control", func(b *kmsg.RecordBatch) { b.Attributes = 1 << 5 }),
	odd("transactional", func(b *kmsg.RecordBatch) { b.Attributes = 1 << 4 }),
	odd("codec-7", func(b *kmsg.RecordBatch) { b.Attributes = 7 }),
	odd("no-gzip", func(b *kmsg.RecordBatch) { b.Attributes = 1 }),
	odd("delete-horizon", func(b *kmsg.RecordBatch) { b.Attributes = 1 << 6 }),
	odd("log-append-time", func(b *kmsg.RecordBatch) { b.Attributes = 1 << 3 }),
	odd("leader-epoch", func(b *kmsg.RecordBatch) { b.PartitionLeaderEpoch = 55 }),
	odd("max-timestamp", func(b *kmsg.RecordBatch) { b.MaxTimestamp = batchTime + 7 }),
	odd("future", func(b *kmsg.RecordBatch) { b.FirstTimestamp, b.MaxTimestamp = 1<<60, 1<<60 }),
	odd("no-time", func(b *kmsg.RecordBatch) { b.FirstTimestamp, b.MaxTimestamp = -1, -1 }),
	produced("sequence-5", 123456, 0, 5),
	produced("sequence-0", 123456, 0, 0),
	produced("no-epoch", 123456, -1, 0),
	produced("no-sequence", 123456, 0, -1),
	produced("no-producer", -1, 0, 0),
	{"producer", func(id int64, epoch int16) []byte {
		return batchWith(func(b *kmsg.RecordBatch) { b.ProducerID, b.ProducerEpoch, b.FirstSequence = id, epoch, 0 })
	}},
	{"in-transaction", func(id int64, epoch int16) []byte {
		return batchWith(func(b *kmsg.RecordBatch) {
			b.ProducerID, b.ProducerEpoch, b.FirstSequence, b.Attributes = id, epoch, 0, 1<<4
		})
	}},
}

// batches sends each odd batch and reads it again.
func (r *Run) batches() error {
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Version, create.TimeoutMillis = 5, 30_000
	for _, o := range oddBatches {
		t := kmsg.NewCreateTopicsRequestTopic()
		t.Topic, t.NumPartitions, t.ReplicationFactor = "batch-"+o.name, 1, 1
		create.Topics = append(create.Topics, t)
	}
	for _, b := range []*Broker{r.Kafka, r.Gregor} {
		if err := b.until(create); err != nil {
			return err
		}
		if err := b.awaitCreated(create); err != nil {
			return err
		}
	}
	for _, o := range oddBatches {
		for _, part := range []struct {
			key     kmsg.Key
			version int16
		}{{kmsg.Produce, 9}, {kmsg.Produce, 9}, {kmsg.ListOffsets, 6}, {kmsg.Fetch, 12}} {
			r.both(func(b *Broker) frame {
				f := filler{b: b, key: part.key}
				req := f.request(part.version)
				switch req := req.(type) {
				case *kmsg.ProduceRequest:
					if o.name == "in-transaction" {
						id := txnID
						req.TransactionID = &id
					}
					req.Topics[0].Topic = "batch-" + o.name
					req.Topics[0].Partitions[0].Records = o.make(b.producer.ProducerID, b.producer.ProducerEpoch)
				case *kmsg.ListOffsetsRequest:
					req.Topics[0].Topic = "batch-" + o.name
				case *kmsg.FetchRequest:
					req.Topics[0].Topic = "batch-" + o.name
				}
				return frameOf(req)
			})
		}
	}
	r.both(func(b *Broker) frame { // two batches for one partition
		f := filler{b: b, key: kmsg.Produce}
		req := f.request(9).(*kmsg.ProduceRequest)
		req.Topics[0].Topic = "batch-repeated"
		req.Topics[0].Partitions = append(req.Topics[0].Partitions, req.Topics[0].Partitions[0])
		return frameOf(req)
	})
	return nil
}
