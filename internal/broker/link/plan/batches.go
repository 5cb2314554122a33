// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"errors"
	"slices"

	"gregor/internal/base/bytesize"
	"gregor/internal/protocol/batch"
	"gregor/internal/protocol/legacy"
)

// split returns the whole batches of an answer whose checksums are right, and what follows from the first other one.
func split(records []byte, offset int64) (batches []batch.View, failure Step) {
	for len(records) > 0 {
		v, rest, err := nextBatch(records)
		if errors.Is(err, batch.ErrIncomplete) {
			break // Kafka cuts its answers at a size.
		}
		if errors.Is(err, batch.ErrTooLarge) {
			return batches, problem("The source's message at offset %d has a format from before Kafka 0.11, and more than %s without compression, so it cannot be converted.",
				offset, bytesize.Text(batch.DefaultMaxInflated))
		}
		if err != nil || v.LastOffsetDelta() < 0 {
			return batches, damaged(offset)
		}
		batches, records = append(batches, v), rest
		offset = v.NextOffset()
	}
	return batches, Step{}
}

func damaged(offset int64) Step {
	return problem("The source's batch at offset %d is damaged. It is fetched again; repair the source, or elect another leader there.", offset)
}

// nextBatch checks the first batch, or converts the first message of an old format.
func nextBatch(records []byte) (v batch.View, rest []byte, err error) {
	if legacy.Begins(records) {
		return legacy.Next(records)
	}
	v, rest, err = batch.Next(records)
	if err != nil {
		return nil, nil, err
	}
	return v, rest, v.CheckCRC()
}

// lacksRecords tells whether compaction has removed records of a batch.
func lacksRecords(v batch.View) bool { return int64(v.Count()) != int64(v.LastOffsetDelta())+1 }

// sameBatch compares two headers. Compaction changes the checksum, but neither the offsets nor the producer.
func sameBatch(a, b batch.View) bool {
	rewritten := func(v batch.View) bool { return lacksRecords(v) || v.Attributes().HasDeleteHorizon() }
	return a.BaseOffset() == b.BaseOffset() && a.LastOffset() == b.LastOffset() &&
		a.ProducerID() == b.ProducerID() && a.ProducerEpoch() == b.ProducerEpoch() && a.BaseSequence() == b.BaseSequence() &&
		(a.CRC() == b.CRC() || rewritten(a) || rewritten(b))
}

// maxStalls is the number of answers in a row without a usable batch after which the source's batch counts as damaged.
const maxStalls = 3

// choose returns the batches whose positions are certain. The checksum does not cover the base offset. So a batch after a
// gap counts only if another follows without an overlap, if it ends at the high watermark, or if the source finds it
// again when it is asked for its last offset.
func (c *Cursor) choose(own *Own, f *Fetched, batches []batch.View) (step Step) {
	probe, next := c.probe, own.End
	c.probe = nil
	if probe != nil && len(f.Records) == 0 {
		c.probe = probe // The answer had no room for this partition.
		return Step{}
	}
	if probe != nil && (len(batches) == 0 || !sameBatch(probe, batches[0])) {
		return c.stalled(own)
	}
	if c.skipTo > own.End {
		next = c.skipTo
		if len(batches) > 0 {
			next = max(min(next, batches[0].BaseOffset()), own.End) // The source's start may lie within a batch.
		} else if f.HighWatermark > c.skipTo {
			return Step{}
		}
		if next > own.End {
			step.SkipTo = next
		}
	}
	n, afterGap, overlaps := ascending(batches, next, f.HighWatermark)
	if afterGap && (overlaps || (batches[n-1].NextOffset() != f.HighWatermark && (n > 1 || probe == nil))) {
		n--
		if !overlaps && n == 0 {
			c.probe = slices.Clone(batches[0][:batch.HeaderSize])
			return Step{}
		}
	}
	if n == 0 && len(batches) > 0 {
		return c.stalled(own)
	}
	c.stalls = 0
	step.Batches = batches[:n]
	return step
}

// ascending counts the first batches that follow each other from next on, and end at or below the high watermark. Kafka
// reads that before the records, so the others need not be damaged. afterGap is about the last of them, and overlaps
// about the one after it.
func ascending(batches []batch.View, next, highWatermark int64) (n int, afterGap, overlaps bool) {
	for _, v := range batches {
		if v.BaseOffset() < next {
			return n, afterGap, true
		}
		if v.BaseOffset() >= highWatermark || v.NextOffset() > highWatermark {
			break
		}
		afterGap, next = v.BaseOffset() > next, v.NextOffset()
		n++
	}
	return n, afterGap, false
}

func (c *Cursor) stalled(own *Own) Step {
	c.stalls++
	if c.stalls < maxStalls {
		return Step{}
	}
	return damaged(max(own.End, c.skipTo))
}
