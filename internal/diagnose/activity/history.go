// SPDX-License-Identifier: Apache-2.0

package activity

import (
	"cmp"
	"slices"
	"time"
)

// A History has a sample for each Step of the last hour.
const (
	Step  = 10 * time.Second
	Slots = 360
)

// Sample is the traffic of one step, per second.
type Sample struct {
	Slot    int64   `json:"t"`
	Written float32 `json:"w,omitempty"` // bytes
	Read    float32 `json:"r,omitempty"` // bytes
	Refused float32 `json:"x,omitempty"` // writes
	Latency float32 `json:"l,omitempty"` // 99th percentile of Produce, ms
}

// History is in the order of slots, and may have gaps.
type History []Sample

// SlotOf numbers the steps since 1970, so that the samples of brokers can be added.
func SlotOf(t time.Time) int64 { return t.UnixMilli() / Step.Milliseconds() }

// After returns the samples after a slot.
func (h History) After(slot int64) History {
	i, _ := slices.BinarySearchFunc(h, slot+1, func(s Sample, slot int64) int { return cmp.Compare(s.Slot, slot) })
	return h[i:]
}

// Last is the last slot, 0 if there is none.
func (h History) Last() int64 {
	if len(h) == 0 {
		return 0
	}
	return h[len(h)-1].Slot
}

// With appends samples and drops those older than an hour. The samples of h are not changed.
func (h History) With(samples ...Sample) History {
	for _, s := range samples {
		if s.Slot <= h.Last() { // the clock was set back
			h = nil
		}
		h = append(h, s)
	}
	return h.After(h.Last() - Slots)
}

// Sum adds histories for each slot from first to last, an hour at most. Latency is the highest.
func Sum(first, last int64, histories ...History) History {
	first = max(first, last-Slots+1)
	sum := make(History, max(last-first+1, 0))
	for i := range sum {
		sum[i].Slot = first + int64(i)
	}
	for _, h := range histories {
		for _, s := range h {
			if first <= s.Slot && s.Slot <= last {
				t := &sum[s.Slot-first]
				t.Written += s.Written
				t.Read += s.Read
				t.Refused += s.Refused
				t.Latency = max(t.Latency, s.Latency)
			}
		}
	}
	return sum
}
