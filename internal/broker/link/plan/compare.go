// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"

	"gregor/internal/protocol/batch"
)

// This file tells by records whether the source's log is the one that was copied. As a rule the mirror's last batch shows
// that. Where compaction has removed it from a topic without an id, an earlier batch must: the witness.

// likeness is the result of comparing a batch of the source with the mirror.
type likeness uint8

const (
	incomparable likeness = iota // compaction has left them no offset in common
	alike
	different
)

// Verdict says whether a source still has a batch of a mirror.
type Verdict uint8

// The verdicts.
const (
	Unanswered Verdict = iota // the answer had no room for the batch
	Confirmed
	Doubted // the cursor must begin again, and then decides whether the mirror stops
)

// Confirm judges the answer to a fetch of the last offset of known, which is the header of Step.Witness or else of the log's
// last batch. That fetch follows one by name which has brought new batches: if the topic is still the same afterwards, they
// are its own.
func Confirm(own *Own, known batch.View, f *Fetched) Verdict {
	batches, failure := split(f.Records, known.LastOffset())
	switch {
	case f.Err != nil || f.HighWatermark < own.End || (len(batches) == 0 && failure.Problem != ""):
		return Doubted
	case len(batches) == 0:
		return Unanswered
	case batches[0].BaseOffset() >= own.End && own.Compacted && !own.ByName:
		return Confirmed // The rounds compare the topic's id.
	}
	if found, _ := own.compare(known, batches[0]); found == alike {
		return Confirmed
	}
	return Doubted
}

// compare tells whether a batch of the source is the one whose header is known. A converted batch is compared by its
// records, because compaction moves its base offset, and another release may compress it differently. So is a compacted
// batch of a topic without an id, whose header may have nothing but offsets to tell it by.
func (own *Own) compare(known, theirs batch.View) (likeness, error) {
	sameHeader := sameBatch(known, theirs)
	converted := theirs.LeaderEpoch() < 0 && !theirs.HasProducerID() && !known.HasProducerID()
	switch {
	case sameHeader && (!own.ByName || known.CRC() == theirs.CRC()):
		return alike, nil
	case sameHeader, converted && known.LastOffset() == theirs.LastOffset():
		return own.compareRecords(theirs)
	}
	return different, nil
}

var errDiffers = errors.New("the records differ")

// compareRecords compares the records at the offsets that a batch of the source has in common with the mirror.
func (own *Own) compareRecords(theirs batch.View) (likeness, error) {
	ours, err := own.Log.BatchAt(min(theirs.LastOffset(), own.End-1))
	if err != nil || ours == nil {
		return incomparable, err
	}
	digests := map[int64][sha256.Size]byte{}
	err = ours.EachInTurn(func(r batch.Record) error {
		digests[ours.BaseOffset()+int64(r.OffsetDelta)] = digestOf(r, ours.Timestamp(r))
		return nil
	})
	if err != nil {
		return incomparable, err
	}

	result := incomparable
	err = theirs.EachInTurn(func(r batch.Record) error {
		other, found := digests[theirs.BaseOffset()+int64(r.OffsetDelta)]
		if !found {
			return nil
		}
		if digestOf(r, theirs.Timestamp(r)) != other {
			return errDiffers
		}
		result = alike
		return nil
	})
	if errors.Is(err, errDiffers) {
		return different, nil
	}
	if err != nil {
		return incomparable, err
	}
	return result, nil
}

// digestOf stands for a record, so that only one batch at a time is held decompressed.
func digestOf(r batch.Record, timestamp int64) [sha256.Size]byte {
	h := sha256.New()
	_, _ = fmt.Fprintln(h, timestamp, len(r.Key)) // A hash does not fail.
	h.Write(r.Key)
	h.Write(r.Value)
	return [sha256.Size]byte(h.Sum(nil))
}

// witnessSearch reads the source's log from its start, until a batch has records in common with the mirror.
type witnessSearch struct {
	next  int64      // where the next fetch begins
	end   int64      // the mirror's end; once that has moved, its last batch serves again
	found batch.View // the header of the witness; nil while the search goes on
}

func (c *Cursor) beginSearch(own *Own) {
	c.search = &witnessSearch{next: max(own.Start, c.start), end: own.End}
}

// seekWitness clears c.last if one of the batches is a witness.
func (c *Cursor) seekWitness(own *Own, batches []batch.View) Step {
	for _, v := range batches {
		c.search.next = v.NextOffset()
		if v.NextOffset() > own.End {
			break
		}

		found, err := own.compareRecords(v)
		switch {
		case err != nil:
			return problem("The logs cannot be compared: %v", err)
		case found == different:
			return otherRecords(own, v.BaseOffset())
		case found == alike:
			c.search.found = slices.Clone(v[:batch.HeaderSize])
			c.last = nil
			return Step{}
		}
	}
	if c.search.next < own.End {
		return Step{}
	}
	return stop("Compaction has left the source none of the mirror's records. It has no topic ids, so it is unknown whether the topic is still the same.")
}

func otherRecords(own *Own, offset int64) Step {
	return stop("The source has other records at offset %d than those that were copied.%s", offset, own.hint())
}
