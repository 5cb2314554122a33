// SPDX-License-Identifier: Apache-2.0

package engine

import "slices"

// Sessions that merge are deleted, although the program has deleted nothing. An operator that makes new
// keys cannot ask its function about such a tombstone unless values are pointers, and without it one
// session would appear as several. So on request the tombstone carries the value that it deletes: the
// operator then computes the same key as for that value, and passes on a tombstone for it.

// retraction marks a tombstone that carries the deleted value. It never reaches the program.
const retraction Null = 1 << 7

// retractions says whether a stream has retractions.
type retractions struct {
	requestOld func()         // only in the stream of a table of sessions
	above      []*retractions // those of the inputs whose retractions the operator can pass on
	asked      bool
	wanted     bool
}

// request makes the operators up to a table of sessions send retractions, and reports whether there is such a table.
func (r *retractions) request() bool {
	if r.asked {
		return r.wanted
	}
	r.asked = true
	if r.requestOld != nil {
		r.requestOld()
		r.wanted = true
	}
	for _, above := range r.above {
		r.wanted = above.request() || r.wanted
	}
	return r.wanted
}

func (m meta) retracts() bool { return m.null&retraction != 0 }

// plain returns a retraction as an ordinary tombstone.
func (m meta) plain() meta { return m.with(retraction, false) }

func anyWanted(all []*retractions) bool {
	return slices.ContainsFunc(all, func(r *retractions) bool { return r.wanted })
}
