// SPDX-License-Identifier: Apache-2.0

// Invariant: in a partition's log the epoch of a producer never decreases, in its records
// and in the markers of its transactions, and neither does the epoch of the coordinator in
// these markers. So no records of a fenced producer and no decisions of a former
// coordinator follow those of its successor.

package sim

import (
	"fmt"

	"gregor/internal/protocol/batch"
)

type producers struct {
	last map[producerOf]producerAt
}

type producerOf struct {
	partitionKey
	id int64
}

type producerAt struct {
	epoch       int16
	coordinator int32
}

func newProducers() producers { return producers{map[producerOf]producerAt{}} }

// batch checks the next batch of a partition's log.
func (c *producers) batch(p partitionKey, v batch.View) error {
	if !v.HasProducerID() {
		return nil
	}
	k := producerOf{p, v.ProducerID()}
	now := producerAt{epoch: v.ProducerEpoch(), coordinator: -1}
	before, known := c.last[k]
	if known {
		now.coordinator = before.coordinator
	}
	if v.Attributes().Control() {
		m, ok, err := v.Control()
		if err != nil {
			return fmt.Errorf("%s: marker at offset %d: %w", p, v.BaseOffset(), err)
		}
		if ok && (m.Type == batch.Commit || m.Type == batch.Abort) {
			now.coordinator = m.CoordinatorEpoch
		}
	}
	c.last[k] = now
	switch {
	case !known:
	case now.epoch < before.epoch:
		return fmt.Errorf("a producer epoch decreases: %s: producer %d writes at offset %d in epoch %d, after %d", p, k.id, v.BaseOffset(), now.epoch, before.epoch)
	case now.coordinator < before.coordinator:
		return fmt.Errorf("a coordinator epoch decreases: %s: the marker of producer %d at offset %d is of epoch %d, after %d", p, k.id, v.BaseOffset(), now.coordinator, before.coordinator)
	}
	return nil
}
