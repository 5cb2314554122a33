// SPDX-License-Identifier: Apache-2.0

package task

import (
	"fmt"
	"math"
	"time"

	"gregor/streams/internal/plan"
)

// Limits says which records a changelog accepts. A store refuses the others before it changes,
// because an entry that the changelog lacks would vanish with the next restore.
type Limits struct {
	Bytes         int   // of RecordSize
	Ahead, Behind int64 // between the time of a record and the clock
}

// NoLimits returns the limits that accept every record.
func NoLimits() Limits { return Limits{math.MaxInt, math.MaxInt64, math.MaxInt64} }

// RecordSize returns about the bytes of a record in a batch.
func RecordSize(key, value []byte, headers []Header) int {
	const headerOverhead = 10
	size := len(key) + len(value)
	for _, h := range headers {
		size += len(h.Key) + len(h.Value) + headerOverhead
	}
	return size
}

func (s *State) readLimits() {
	s.limits = NoLimits()
	if s.task.config.Limits != nil && !s.Spec.Unlogged && !s.Spec.Global {
		s.limits = s.task.config.Limits(s.Spec)
	}
}

// The producer replaces a negative time with that of the clock.
func (s *State) acceptsTime(at int64) bool {
	return at < 0 || (at-s.task.now <= s.limits.Ahead && s.task.now-at <= s.limits.Behind)
}

// Accepts reports whether the changelog takes an entry with a RecordSize and a time.
func (s *State) Accepts(size int, at int64) bool {
	return size+s.keySuffix <= s.limits.Bytes && s.acceptsTime(at)
}

// Admit fails the record in progress unless the changelog takes the entry of a key.
func (s *State) Admit(key []byte, size int, at int64) {
	if !s.Accepts(size, at) {
		s.refuse(key, size, at)
	}
}

// AdmitTime is Admit for an operator that is about to move its stream time.
func (s *State) AdmitTime(key []byte, at int64) {
	if at-s.task.now > s.limits.Ahead {
		s.refuse(key, 0, at)
	}
}

func (s *State) refuse(key []byte, size int, at int64) {
	s.readLimits() // The topic's settings may have been raised.
	if s.Accepts(size, at) {
		return
	}
	problem := fmt.Sprintf("%d bytes, and the limit is %d: raise the topic's max.message.bytes and kgo.ProducerBatchMaxBytes in Config.Kafka",
		size+s.keySuffix, s.limits.Bytes)
	if !s.acceptsTime(at) {
		setting := "message.timestamp.after.max.ms"
		if at < s.task.now {
			setting = "message.timestamp.before.max.ms"
		}
		problem = fmt.Sprintf("the time %s, which is beyond the topic's %s", timeOf(at).Format(time.RFC3339), setting)
	}
	Raise(Producing, fmt.Errorf("the entry with the key %.100q for topic %q has %s", key, s.Spec.Changelog, problem))
}

// Undecodable fails the record in progress, which needs an entry that cannot be read. A nil key is that of the record.
func (s *State) Undecodable(key []byte, err error) {
	if key == nil {
		key = s.task.current.Key
	}
	Raise(Decoding, fmt.Errorf("cannot read store %q at the key %.100q: %w", s.Spec.Name, key, err))
}

// Discard applies the error policy to a malformed entry that n has come across, in place of the record in progress.
// It returns if the policy lets the task continue without the entry.
func (s *State) Discard(n *plan.Node, key, value []byte, err error) {
	held := s.task.current
	held.Key = key
	held.Value = value
	held.Headers = nil
	s.task.Resume(n, held, func() { s.Undecodable(key, err) })
}
