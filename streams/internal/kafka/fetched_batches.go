// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client/bounded"
	"gregor/streams/internal/format"
)

// Positions in a record batch, and its attributes (Kafka's DefaultRecordBatch).
const (
	lengthAt, lengthEnd = 8, 12
	magicAt             = 16
	crcEnd              = 21

	codecBits        = 0x07
	appendTimeBit    = 0x08
	transactionalBit = 0x10
	controlBit       = 0x20
)

func batchCRC(batch []byte) uint32 {
	return crc32.Checksum(batch[crcEnd:], crc32.MakeTable(crc32.Castagnoli))
}

type abortedTransaction = kmsg.FetchResponseTopicPartitionAbortedTransaction

// committedRecords returns the records of a response from an offset on, without those of aborted
// transactions, and the offset to fetch next.
func committedRecords(p *kmsg.FetchResponseTopicPartition, from int64, d kgo.Decompressor) (all []format.Records, next int64, err error) {
	aborted, aborting := p.AbortedTransactions, map[int64]bool{}
	slices.SortFunc(aborted, func(a, b abortedTransaction) int { return cmp.Compare(a.FirstOffset, b.FirstOffset) })
	next = from
	for rest := p.RecordBatches; len(rest) > magicAt; {
		size := lengthEnd + int64(binary.BigEndian.Uint32(rest[lengthAt:]))
		if size > int64(len(rest)) {
			break // A response may end in the middle of a batch.
		}
		if rest[magicAt] != 2 {
			return legacyRecords(p, from, d)
		}
		var b kmsg.RecordBatch
		if b.ReadFrom(rest[:size]) != nil || uint32(b.CRC) != batchCRC(rest[:size]) {
			return nil, from, fmt.Errorf("offset %d: %w", next, kerr.CorruptMessage)
		}
		end := b.FirstOffset + int64(b.LastOffsetDelta) + 1
		for ; len(aborted) > 0 && aborted[0].FirstOffset < end; aborted = aborted[1:] {
			aborting[aborted[0].ProducerID] = true
		}
		if control := b.Attributes&controlBit != 0; control || b.Attributes&transactionalBit == 0 || !aborting[b.ProducerID] {
			records, err := batchRecords(&b, next, d)
			switch {
			case errors.Is(err, bounded.ErrPostponed):
				return all, next, nil
			case err != nil:
				return nil, from, fmt.Errorf("offset %d: %w", next, err)
			case control && isAbortMarker(records):
				delete(aborting, b.ProducerID)
			case !control && records.Count > 0:
				all = append(all, records)
			}
		}
		rest = rest[size:]
		next = max(next, end)
	}
	return all, next, kerr.ErrorForCode(p.ErrorCode)
}

func batchRecords(b *kmsg.RecordBatch, from int64, d kgo.Decompressor) (records format.Records, err error) {
	records = format.Records{BaseOffset: b.FirstOffset, BaseTime: b.FirstTimestamp, Count: int(b.NumRecords), Bytes: b.Records}
	if b.Attributes&appendTimeBit != 0 {
		records.BaseTime, records.AppendTime = b.MaxTimestamp, true
	}
	if codec := kgo.CompressionCodecType(b.Attributes & codecBits); codec != kgo.CodecNone && b.NumRecords > 0 {
		if records.Bytes, err = d.Decompress(b.Records, codec); err != nil {
			return records, err
		}
	}
	if b.Attributes&controlBit != 0 {
		return records, nil
	}
	if records, ok := records.From(from); ok {
		return records, nil
	}
	return records, kerr.InvalidRecord
}

func isAbortMarker(control format.Records) bool {
	var r format.Record
	return control.Next(&r) && len(r.Key) >= 4 && binary.BigEndian.Uint16(r.Key[2:]) == 0
}

// legacyRecords is committedRecords for logs with the message formats of Kafka before 0.11.
func legacyRecords(p *kmsg.FetchResponseTopicPartition, from int64, d kgo.Decompressor) ([]format.Records, int64, error) {
	options := kgo.ProcessFetchPartitionOpts{Offset: from, IsolationLevel: kgo.ReadCommitted()}
	records, next, err := bounded.Decode(options, p, d)
	var batches []format.Records
	for _, r := range records {
		record := format.Record{Key: r.Key, Value: r.Value, Time: r.Timestamp.UnixMilli(), Offset: r.Offset}
		for _, h := range r.Headers {
			record.Headers = append(record.Headers, format.Header(h))
		}
		batches = append(batches, format.RecordsOf(record))
	}
	return batches, next, err
}
