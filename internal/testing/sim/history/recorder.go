// SPDX-License-Identifier: Apache-2.0

package history

import "sync"

// Recorder records a History while clients run. The zero value is ready to use.
type Recorder struct {
	mu    sync.Mutex // guards the rest; a leaf
	clock int64
	h     History
}

func (r *Recorder) tick() int64 {
	r.clock++
	return r.clock
}

// Send records that a record is about to be sent. Call answer when there is a response.
func (r *Recorder) Send(process int, p Partition, value string, once bool) (answer func(Outcome, int64)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	i := len(r.h.Sends)
	r.h.Sends = append(r.h.Sends, Send{Process: process, Partition: p, Value: value, Once: once, Began: r.tick(), Offset: -1})
	return func(o Outcome, offset int64) {
		r.mu.Lock()
		defer r.mu.Unlock()
		s := &r.h.Sends[i]
		s.Ended = r.tick()
		s.Outcome = o
		s.Offset = offset
	}
}

// Poll records what a poll returned. It keeps the slice.
func (r *Recorder) Poll(process int, p Partition, records []Record) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.h.Polls = append(r.h.Polls, Poll{Process: process, Partition: p, At: r.tick(), Records: records})
}

// Assign records that a partition was assigned to a consumer.
func (r *Recorder) Assign(process int, group string, p Partition) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.h.Assigns = append(r.h.Assigns, Assign{Process: process, Group: group, Partition: p, At: r.tick()})
}

// Commit records that an offset is about to be committed. Call answer when there is a
// response.
func (r *Recorder) Commit(group string, p Partition, offset int64) (answer func(Outcome)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	i := len(r.h.Commits)
	r.h.Commits = append(r.h.Commits, Commit{Group: group, Partition: p, Offset: offset, Began: r.tick()})
	return func(o Outcome) {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.h.Commits[i].Ended, r.h.Commits[i].Outcome = r.tick(), o
	}
}

// Look records that an offset is about to be requested. Call answer when there is a response.
func (r *Recorder) Look(group string, p Partition) (answer func(offset int64, epoch int32)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	began := r.tick()
	return func(offset int64, epoch int32) {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.h.Looks = append(r.h.Looks, Look{Group: group, Partition: p, Offset: offset, Epoch: epoch, Began: began, Ended: r.tick()})
	}
}

// History returns a copy of what was recorded so far.
func (r *Recorder) History() *History {
	r.mu.Lock()
	defer r.mu.Unlock()
	return &History{
		Sends: append([]Send(nil), r.h.Sends...), Polls: append([]Poll(nil), r.h.Polls...),
		Assigns: append([]Assign(nil), r.h.Assigns...), Commits: append([]Commit(nil), r.h.Commits...),
		Looks: append([]Look(nil), r.h.Looks...),
	}
}

// Acknowledged returns the number of acknowledged records.
func (r *Recorder) Acknowledged() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	n := 0
	for i := range r.h.Sends {
		if r.h.Sends[i].Outcome == Done {
			n++
		}
	}
	return n
}
