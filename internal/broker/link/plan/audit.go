// SPDX-License-Identifier: Apache-2.0

package plan

import "gregor/internal/protocol/batch"

// A mirror of a topic without an id may contain the records of another such topic, if it has stored leader epochs of its source.
// So such a mirror is compared with all that the source still has before it goes on.

// needsAudit knows such a partition by those epochs, which the first append after the audit removes.
func (c *Cursor) needsAudit(own *Own) bool {
	return own.ByName && len(own.Stored.Epochs) > 0 && c.auditOffset(own) < own.End
}

func (c *Cursor) auditOffset(own *Own) int64 { return max(c.audited, c.start, own.Start) }

func (c *Cursor) audit(own *Own, batches []batch.View) Step {
	for _, v := range batches {
		found, err := own.compareRecords(v)
		if err != nil {
			return problem("The logs cannot be compared: %v", err)
		}
		if found == different {
			return stop("The source has other records at offset %d. The mirror may have those of another topic without an id there.",
				v.BaseOffset())
		}

		c.audited = min(v.NextOffset(), own.End)
		if c.audited == own.End {
			break
		}
	}
	return Step{}
}
