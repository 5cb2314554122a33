// SPDX-License-Identifier: Apache-2.0

package produce

import (
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// BlamesRecord reports whether the broker refused a batch for something in it.
func BlamesRecord(err error) bool {
	return errors.Is(err, kerr.MessageTooLarge) || errors.Is(err, kerr.RecordListTooLarge) ||
		errors.Is(err, kerr.InvalidRecord) || errors.Is(err, kerr.InvalidTimestamp)
}

// Bisect replaces the refused first batch of a target by its halves. If the batch has a single record,
// it removes and returns that. It must not be used with transactions.
func (s *Sender) Bisect(t *Target) (refused *kgo.Record, _ error) {
	b := t.Batches[0]
	if b.attempts > 1 {
		// If an earlier attempt was written, the next batch could be taken for its duplicate.
		s.ForgetProducerID()
	}
	records, err := b.records()
	if err != nil {
		return nil, err
	}
	if len(records) == 1 {
		t.Batches = slices.Delete(t.Batches, 0, 1)
		refused = &records[0]
		refused.Topic = t.Topic
		refused.Partition = t.Index
		return refused, nil
	}
	halves := []*Batch{NewBatch(), NewBatch()}
	for i := range records {
		halves[2*i/len(records)].AddRecord(&records[i], records[i].Timestamp.UnixMilli())
	}
	t.Batches = slices.Replace(t.Batches, 0, 1, halves...)
	return nil, nil
}

// ForgetProducerID makes the next attempt begin new sequences, in which an unacknowledged batch may be
// written a second time. It must not be used with transactions.
func (s *Sender) ForgetProducerID() { s.id = noProducerID }
