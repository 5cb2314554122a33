// SPDX-License-Identifier: Apache-2.0

// Invariant: within a leader epoch the high watermark never decreases, and it is never
// above the log end of a running in-sync replica; for durable topics, never above what that
// replica has flushed. In a topic that has or has had gregor.flush.replicas=all-but-one, one replica
// may have flushed less, and a marked one may have lost what it had not flushed.

package sim

import "fmt"

type watermarks struct{ high map[partitionEpoch]int64 }

func newWatermarks() watermarks { return watermarks{map[partitionEpoch]int64{}} }

// moved checks a new high watermark of a leader.
func (c *watermarks) moved(p partitionKey, epoch int32, hw int64) error {
	k := partitionEpoch{p, epoch}
	before := c.high[k]
	if hw < before {
		return fmt.Errorf("the high watermark decreased: %s epoch %d: from %d to %d", p, epoch, before, hw)
	}
	c.high[k] = hw
	return nil
}

// covered compares a high watermark with the end of an in-sync replica, which must have
// been read later.
func (*watermarks) covered(p partitionKey, epoch int32, hw int64, member int32, held int64) error {
	if hw > held {
		return fmt.Errorf("the high watermark is too high: %s epoch %d: %d, but node %d, in sync, ends at %d", p, epoch, hw, member, held)
	}
	return nil
}
