// SPDX-License-Identifier: Apache-2.0

package activity

import (
	"slices"
	"sync"
	"time"
)

// RefusalsKept is how long after its last one a Refusal is reported.
const RefusalsKept = 5 * time.Minute

const maxRefusals = 100

// Refusal counts the refused requests for a topic or a subject.
type Refusal struct {
	Name   string    `json:"name"`
	Count  int64     `json:"count"`
	First  time.Time `json:"first"`
	Last   time.Time `json:"last"`
	Reason string    `json:"reason,omitempty"` // of the last
}

// Refusals keeps the recent ones of a limited number of names. The zero value is empty. It is safe for
// concurrent use.
type Refusals struct {
	mu  sync.Mutex
	all []Refusal
}

// Add counts a refusal.
func (r *Refusals) Add(name, reason string, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.expire(now)
	if i := slices.IndexFunc(r.all, func(x Refusal) bool { return x.Name == name }); i >= 0 {
		known := &r.all[i]
		known.Count++
		known.Last, known.Reason = now, reason
	} else if len(r.all) < maxRefusals {
		r.all = append(r.all, Refusal{Name: name, Count: 1, First: now, Last: now, Reason: reason})
	}
}

// Recent returns those of the names that are visible.
func (r *Refusals) Recent(now time.Time, visible func(name string) bool) []Refusal {
	r.mu.Lock()
	r.expire(now)
	all := slices.Clone(r.all)
	r.mu.Unlock()
	return slices.DeleteFunc(all, func(x Refusal) bool { return !visible(x.Name) })
}

func (r *Refusals) expire(now time.Time) {
	r.all = slices.DeleteFunc(r.all, func(x Refusal) bool { return now.Sub(x.Last) > RefusalsKept })
}
