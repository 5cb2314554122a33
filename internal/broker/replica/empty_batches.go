// SPDX-License-Identifier: Apache-2.0

package replica

// A read ends with its segment or at its limit of bytes, so it may have only batches without records,
// such as a loss marker. Most clients continue after the last batch of a response. KafkaJS continues
// after the last record, so it would fetch the same empty batch for ever. A response therefore goes on
// to the next batch with records. The empty batches stay in it, because a link must copy the markers.

import (
	"slices"

	"gregor/internal/broker/storage"
	"gregor/internal/protocol/batch"
)

const (
	// maxEmptyBytes bounds the empty batches of one response, and with them the number of reads.
	maxEmptyBytes = 1024 * batch.HeaderSize
	// maxJoinedBytes bounds the response that is copied into memory.
	maxJoinedBytes = 16 << 20
)

// ReadPastEmptyBatches is Read for a consumer. If the result would have only batches without records,
// it also has the next batch with records, provided that batch fits and can be read at once.
//
// Differs from Kafka, which returns the empty batches alone. Kafka's compaction removes such batches
// in the end, whereas a loss marker stays.
func (p *Partition) ReadPastEmptyBatches(r ReadRequest) (Read, error) {
	if r.Plain {
		return p.readPlain(r)
	}

	first, err := p.Read(r)
	if err != nil || first.Slice.Next >= first.Bound || !hasOnlyEmptyBatches(first.Slice) {
		return first, err
	}

	joined, ok := p.joinNextRecords(r, first)
	if !ok {
		return first, nil
	}
	releaseSlice(first.Slice)
	return joined, nil
}

// joinNextRecords returns a copy of a read, followed by the batches up to the first one with records.
// It ignores errors, because the consumer's next fetch meets them.
func (p *Partition) joinNextRecords(r ReadRequest, first Read) (_ Read, ok bool) {
	limit := min(maxJoinedBytes, r.MaxBytes) // The protocol lets only the first batch of a response exceed the limit.
	r.MaxBytes, r.MinOne, r.LastFetchedEpoch, r.Rack = 1, true, NoEpoch, ""

	bytes, ok := appendSlice(nil, first.Slice)
	aborted := slices.Clone(first.Aborted)
	for r.From = first.Slice.Next; ok && len(bytes) <= maxEmptyBytes; {
		next, err := p.Read(r)
		isUsable := err == nil && next.Slice.N > 0 && len(bytes)+next.Slice.N <= limit && next.HighWatermark >= first.HighWatermark
		if isUsable {
			bytes, isUsable = appendSlice(bytes, next.Slice)
		}
		hasRecords := isUsable && !hasOnlyEmptyBatches(next.Slice)
		releaseSlice(next.Slice)
		if !isUsable {
			break
		}

		for _, txn := range next.Aborted {
			if !slices.Contains(aborted, txn) {
				aborted = append(aborted, txn)
			}
		}
		if hasRecords {
			next.Slice = storage.Slice{Bytes: bytes, N: len(bytes), First: first.Slice.First, Next: next.Slice.Next}
			next.Aborted, next.Cold, next.Joined = aborted, first.Cold, true
			return next, true
		}
		r.From = next.Slice.Next
	}
	return Read{}, false
}

// hasOnlyEmptyBatches reads the slice only if its size is a small multiple of that of an empty batch.
func hasOnlyEmptyBatches(s storage.Slice) bool {
	if s.N == 0 || s.N > maxEmptyBytes || s.N%batch.HeaderSize != 0 {
		return false
	}

	bytes, ok := appendSlice(nil, s)
	for header := range slices.Chunk(bytes, batch.HeaderSize) {
		ok = ok && batch.View(header).Size() == batch.HeaderSize
	}
	return ok
}

// appendSlice appends the bytes of a slice to b, and reports whether they could be read.
func appendSlice(b []byte, s storage.Slice) (_ []byte, ok bool) {
	if s.Bytes != nil {
		return append(b, s.Bytes...), true
	}
	grown := slices.Grow(b, s.N)[:len(b)+s.N]
	n, _ := s.File.ReadAt(grown[len(b):], s.Off)
	return grown, n == s.N
}

func releaseSlice(s storage.Slice) {
	if s.Release != nil {
		s.Release()
	}
}
