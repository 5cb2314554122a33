// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/batch"
	"gregor/streams/internal/format"
)

func encodeBatch(h kmsg.RecordBatch, records format.Records, compressor kgo.Compressor) []byte {
	h.Magic = 2
	h.FirstTimestamp = records.BaseTime
	h.NumRecords = int32(records.Count)
	h.LastOffsetDelta = h.NumRecords - 1
	h.Records = records.Bytes
	if compressor != nil {
		var codec kgo.CompressionCodecType
		h.Records, codec = compressor.Compress(new(bytes.Buffer), records.Bytes)
		h.Attributes |= int16(codec)
	}
	h.Length = int32(batch.HeaderSize - batch.LogOverhead + len(h.Records))
	encoded := batch.View(h.AppendTo(nil))
	encoded.UpdateCRC()
	return encoded
}

// randomLog returns a log of one plain and two transactional producers, and its committed records.
func randomLog(random *rand.Rand, compressor kgo.Compressor) (log kmsg.FetchResponseTopicPartition, committed map[int64]format.Record) {
	committed = map[int64]format.Record{}
	field := func() []byte { return [][]byte{nil, {}, bytes.Repeat([]byte{'x'}, random.IntN(200))}[random.IntN(3)] }
	write := func(producer int64, attributes int16, records ...format.Record) {
		header := kmsg.RecordBatch{FirstOffset: log.HighWatermark, ProducerID: producer, Attributes: attributes}
		log.RecordBatches = append(log.RecordBatches, encodeBatch(header, format.RecordsOf(records...), compressor)...)
		log.HighWatermark += int64(len(records))
	}
	open := map[int64][]format.Record{}
	for range 40 {
		producer := random.Int64N(3)
		if producer > 0 && open[producer] != nil && random.IntN(2) == 0 {
			commit := byte(random.IntN(2))
			write(producer, transactionalBit|controlBit, format.Record{Key: []byte{0, 0, 0, commit}})
			if commit == 0 {
				log.AbortedTransactions = append(log.AbortedTransactions, abortedTransaction{
					ProducerID: producer, FirstOffset: open[producer][0].Offset,
				})
				for _, r := range open[producer] {
					delete(committed, r.Offset)
				}
			}
			delete(open, producer)
			continue
		}
		var records []format.Record
		for i := range 1 + random.Int64N(4) {
			r := format.Record{Key: field(), Value: field(), Time: random.Int64N(1 << 41), Offset: log.HighWatermark + i}
			for h := range random.IntN(3) {
				r.Headers = append(r.Headers, format.Header{Key: fmt.Sprint(h), Value: field()})
			}
			records, committed[r.Offset] = append(records, r), r
		}
		open[producer] = append(open[producer], records...)
		write(producer, int16(min(producer, 1))*transactionalBit, records...)
	}
	return log, committed
}

// legacyRecords parses with franz-go, so it also checks the encoding.
func TestCommittedRecordsAreReadAsTheyWereWritten(t *testing.T) {
	random, decompressor := rand.New(rand.NewPCG(1, 2)), kgo.DefaultDecompressor()
	for _, codec := range []kgo.CompressionCodec{
		kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression(),
	} {
		compressor, _ := kgo.DefaultCompressor(codec)
		for range 3 {
			log, want := randomLog(random, compressor)
			log.RecordBatches = append(log.RecordBatches, log.RecordBatches[:random.IntN(batch.HeaderSize)]...) // an incomplete batch
			from := random.Int64N(2)
			delete(want, from-1)
			type reader = func(*kmsg.FetchResponseTopicPartition, int64, kgo.Decompressor) ([]format.Records, int64, error)
			for i, read := range []reader{committedRecords, legacyRecords} {
				batches, next, err := read(&log, from, decompressor)
				got := map[int64]format.Record{}
				for _, b := range batches {
					for r := (format.Record{}); b.Next(&r); {
						got[r.Offset] = r
					}
				}
				if err != nil || next != log.HighWatermark || !reflect.DeepEqual(got, want) {
					t.Fatalf("reader %d, codec %v: next %d of %d, error %v\ngot  %v\nwant %v", i, codec, next, log.HighWatermark, err, got, want)
				}
			}
		}
	}
}

func TestDamagedBatchesAreRefused(t *testing.T) {
	encode := func(change func(*format.Records)) []byte {
		records := format.RecordsOf(format.Record{Value: []byte("value")})
		change(&records)
		return encodeBatch(kmsg.RecordBatch{}, records, nil)
	}
	flipped := encode(func(*format.Records) {})
	flipped[len(flipped)-2] ^= 1
	for name, c := range map[string]struct {
		batch []byte
		want  error
	}{
		"a flipped bit":       {flipped, kerr.CorruptMessage},
		"a missing record":    {encode(func(r *format.Records) { r.Count++ }), kerr.InvalidRecord},
		"a wrong record size": {encode(func(r *format.Records) { r.Bytes[0] -= 4 }), kerr.InvalidRecord},
	} {
		if got, next, err := committedRecords(&kmsg.FetchResponseTopicPartition{RecordBatches: c.batch}, 0, nil); got != nil ||
			next != 0 || !errors.Is(err, c.want) {
			t.Errorf("%s: %v, next %d, error %v", name, got, next, err)
		}
	}
}
