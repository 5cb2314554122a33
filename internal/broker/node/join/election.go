// SPDX-License-Identifier: Apache-2.0

package join

import (
	"time"

	"gregor/internal/config"
)

// ElectionTicks is the election timeout in ticks. Raft randomises it between this and twice as
// many.
const ElectionTicks = 10

// ElectionTick is the length of a tick. The longest election timeout is the shorter of Kafka's
// two settings for it.
//
// Differs from Kafka: followers and candidates have the same timeout. At the defaults a leader
// that does not respond is replaced after 0.5 to 1 s, and one whose process has ended at once.
// Kafka's followers wait 2 s.
func ElectionTick(q config.Quorum) time.Duration {
	longest := min(q.ElectionTimeout, q.FetchTimeout)
	return max(longest/(2*ElectionTicks), 5*time.Millisecond)
}
