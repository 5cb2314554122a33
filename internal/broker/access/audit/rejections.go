// SPDX-License-Identifier: Apache-2.0

package audit

import "time"

// The limits of different rejections in one interval. The second keeps one client from hiding the
// rejections of others.
const (
	maxRejections          = 1000
	maxRejectionsPerClient = 100
)

// counted is an event with the time at which it first happened.
type counted struct {
	Event
	first time.Time
	count int
}

// rejections counts the events of one interval that changed nothing. The zero value is empty.
type rejections struct {
	list     []counted
	index    map[Event]int
	byClient map[Client]int
}

// add counts an event. Beyond the limits it counts it as dropped, and returns false.
func (r *rejections) add(e Event, now time.Time) (kept bool) {
	if r.index == nil {
		r.index, r.byClient = map[Event]int{}, map[Client]int{}
	}
	if _, known := r.index[e]; !known {
		who := Client{Principal: e.Principal, Host: e.Host}
		switch {
		case r.byClient[who] >= maxRejectionsPerClient:
			e = Event{who, Action{Outcome: Dropped}}
		case len(r.list) >= maxRejections:
			e = Event{Action: Action{Outcome: Dropped}}
		default:
			r.byClient[who]++
		}
	}
	i, known := r.index[e]
	if !known {
		i = len(r.list)
		r.index[e], r.list = i, append(r.list, counted{Event: e, first: now})
	}
	r.list[i].count++
	return e.Outcome != Dropped
}
