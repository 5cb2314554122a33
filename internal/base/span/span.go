// SPDX-License-Identifier: Apache-2.0

// Package span converts and adds the times and sizes that users give, in
// settings, requests and flags, without overflow: what does not fit becomes the
// largest (or smallest) value that does. Kafka writes "for ever" as 2^63-1
// milliseconds, which a plain conversion to nanoseconds turns into a time in
// the past. Every other package may import it.
package span

import (
	"math"
	"time"
)

// Forever is the longest time there is, 292 years.
const Forever = time.Duration(math.MaxInt64)

// Of is n units of time.
func Of(n int64, unit time.Duration) time.Duration {
	switch most := int64(Forever / unit); {
	case n > most:
		return Forever
	case n < -most:
		return -Forever
	}
	return time.Duration(n) * unit
}

// Millis is a time given in milliseconds.
func Millis(ms int64) time.Duration { return Of(ms, time.Millisecond) }

// Add is a+b: of timestamps in milliseconds, of sizes, of times.
func Add[T ~int64](a, b T) T {
	switch sum := a + b; {
	case a > 0 && b > 0 && sum < 0:
		return math.MaxInt64
	case a < 0 && b < 0 && sum >= 0:
		return math.MinInt64
	default:
		return sum
	}
}
