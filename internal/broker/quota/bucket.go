// SPDX-License-Identifier: Apache-2.0

package quota

import "time"

// Bucket is a token bucket, as Kafka's class TokenBucket. It gets limit tokens per second, and holds
// those of a whole window. The zero value is a full bucket.
type Bucket struct {
	tokens float64
	last   int64 // time of the last refill, in milliseconds
	used   bool
}

// Tokens returns the number of tokens. It is negative after more were taken than there were.
func (b *Bucket) Tokens(w Window, limit float64, now int64) float64 {
	burst := float64(w.Samples) * w.Size.Seconds() * limit
	if !b.used {
		b.tokens, b.used = burst, true
	} else {
		b.tokens = min(burst, b.tokens+limit*float64(now-b.last)/1000)
	}
	b.last = now
	return b.tokens
}

// Take takes n tokens, also if there are fewer.
func (b *Bucket) Take(w Window, limit, n float64, now int64) {
	burst := float64(w.Samples) * w.Size.Seconds() * limit
	b.tokens = min(burst, b.Tokens(w, limit, now)-n)
}

// Throttle returns how long to wait until the number of tokens is not negative.
func (b *Bucket) Throttle(w Window, limit float64, now int64) time.Duration {
	tokens := b.Tokens(w, limit, now)
	if tokens >= 0 {
		return 0
	}
	return milliseconds(-tokens / limit * 1000)
}
