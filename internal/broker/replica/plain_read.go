// SPDX-License-Identifier: Apache-2.0

package replica

// A plain read leaves out batches without records, because segmentio/kafka-go misreads them:
//
//   - After two empty batches in a row, it takes the next header for a record, and panics.
//   - After a response that has only an empty batch, it continues at offset 1, and repeats the log.
//
// The log cannot do without these batches, and every copy of the log needs them. So only the response
// lacks them. The consumer sees a gap in the offsets, as it does after compaction.
//
// For example, a mirror has records at 0 and 3, fillers at 1 and 4, and an emptied batch at 2.
// A read from 0 returns the batches 0 and 3. A read from 4 returns nothing until a record is written at 5.
//
// Barriers stay in the response, although kafka-go passes them to the application. A promoted or restored
// log ends with a barrier, so a program that reads up to the last offset would otherwise never finish.
//
// Differs from Kafka, which has no fillers, and sends emptied batches to every client.

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/storage"
)

// maxPlainCopy bounds the bytes that a plain read copies into memory. Adjacent batches need no copy, and have no such bound.
const maxPlainCopy = 1 << 20

// readPlain is Read without empty batches. It reads on until it has found another batch.
func (p *Partition) readPlain(r ReadRequest) (Read, error) {
	from := r.From
	for {
		res, err := p.Read(r)
		if err != nil || res.Slice.N == 0 || res.Slice.NoEmptyBatches {
			if err == nil && r.From > from && r.From == res.HighWatermark {
				res.endAt(from)
			}
			return res, err
		}

		runs, isComplete, err := plainRuns(res.Slice)
		if err == nil && len(runs) > 0 {
			if isComplete && res.Slice.Next == res.HighWatermark {
				res.endAt(runs[len(runs)-1].Next)
			}
			res.Shortened = runs[0].N < res.Slice.N
			return res.withOnly(runs)
		}

		releaseSlice(res.Slice)
		if err != nil {
			return Read{}, err
		}
		r.From, r.LastFetchedEpoch = res.Slice.Next, NoEpoch
	}
}

// endAt reports an offset as the end, because only omitted batches follow it. kafka-go takes an empty
// response below the high watermark for a broken connection, and computes its lag from the high watermark.
func (r *Read) endAt(offset int64) {
	r.HighWatermark, r.LastStable = offset, min(r.LastStable, offset)
}

// plainRuns returns the parts of a slice between the batches that a plain read omits. isComplete is
// false if further batches would exceed maxPlainCopy.
func plainRuns(s storage.Slice) (runs []storage.Slice, isComplete bool, _ error) {
	var batches BatchReader
	total, isInRun := 0, false
	for batches.Reset(s); batches.More(); {
		v, err := batches.Next()
		if err != nil {
			return nil, false, err
		}
		if v.Count() == 0 {
			isInRun = false
			continue
		}

		pos, size := batches.Range()
		total += size
		needsCopy := len(runs) > 1 || (len(runs) == 1 && !isInRun)
		if needsCopy && total > maxPlainCopy {
			return runs, false, nil
		}
		if !isInRun {
			runs = append(runs, storage.Slice{File: s.File, Path: s.Path, Off: s.Off + int64(pos), First: v.BaseOffset()})
			isInRun = true
		}

		run := &runs[len(runs)-1]
		if s.Bytes != nil {
			run.Bytes = s.Bytes[pos-run.N : pos+size]
		}
		run.N += size
		run.Next = v.NextOffset()
	}
	return runs, true, nil
}

// withOnly returns a read that has only these parts of the slice, and takes over the duty to release the slice.
func (r *Read) withOnly(runs []storage.Slice) (Read, error) {
	res := *r
	if len(runs) == 1 {
		res.Slice = runs[0]
		res.Slice.Release = r.Slice.Release
		return res, nil
	}

	defer releaseSlice(r.Slice)
	bytes := make([]byte, 0, min(r.Slice.N, maxPlainCopy))
	for _, run := range runs {
		var ok bool
		bytes, ok = appendSlice(bytes, run)
		if !ok {
			return Read{}, &Error{kerr.KafkaStorageError, fmt.Errorf("offset %d of %s cannot be read", run.First, run.Path)}
		}
	}
	res.Slice = storage.Slice{Bytes: bytes, N: len(bytes), First: runs[0].First, Next: runs[len(runs)-1].Next}
	res.Joined = true
	return res, nil
}
