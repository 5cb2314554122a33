// SPDX-License-Identifier: Apache-2.0

package group

import (
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/coord"
)

// The records of one decision are one batch, which max.message.bytes of __consumer_offsets limits. A classic group has all its
// subscriptions and assignments in one record, so 1,000 members on 40 topics can exceed the default of 1 MiB. The group then never
// becomes stable, and its clients learn only UNKNOWN_SERVER_ERROR, as in Kafka. The log and the activity report tell the reason.

const (
	// tooLargeMemory is how long a refusal is reported. It outlasts the members, because Java's consumers end with that error.
	tooLargeMemory = 10 * time.Minute
	// tooLargeLogInterval limits the messages about a group that rebalances without pause.
	tooLargeLogInterval = time.Minute
)

// TooLarge is the last refusal of a group's records for their size. It is the Event of a coord.Note that deserves a warning.
type TooLarge struct {
	bytes        int64
	at, loggedAt time.Time
}

// recentBytes returns the size of the records, or 0 if the refusal is long ago. t may be nil.
func (t *TooLarge) recentBytes(now time.Time) int64 {
	if t == nil || now.Sub(t.at) >= tooLargeMemory {
		return 0
	}
	return t.bytes
}

// watchSize completes a decision of the group, so that e.tooLarge follows what becomes of its records.
func (e *entry) watchSize(r coord.Result) coord.Result {
	if len(r.Records) == 0 {
		return r
	}
	var bytes int64
	for _, record := range r.Records {
		bytes += int64(len(record.Key) + len(record.Value))
	}

	then := r.OnCommitted
	r.OnCommitted = func(now time.Time, written bool, err error) (next coord.Result) {
		if then != nil {
			next = then(now, written, err)
		}
		switch {
		case errors.Is(err, kerr.RecordListTooLarge) || errors.Is(err, kerr.MessageTooLarge):
			next.Notes = append(next.Notes, e.noteTooLarge(now, bytes)...)
		case err != nil || e.tooLarge == nil || e.group == nil:
		case bytes >= e.tooLarge.bytes || e.group.StateName() == "Stable":
			e.tooLarge = nil
		}
		return next
	}
	return r
}

func (e *entry) noteTooLarge(now time.Time, bytes int64) []coord.Note {
	if e.tooLarge == nil {
		e.tooLarge = &TooLarge{}
	}
	e.tooLarge.bytes, e.tooLarge.at = bytes, now
	if now.Sub(e.tooLarge.loggedAt) < tooLargeLogInterval {
		return nil
	}

	e.tooLarge.loggedAt = now
	return []coord.Note{{
		Text: "group is too large to be stored", Subject: e.id, Event: *e.tooLarge,
		Reason: fmt.Sprintf("its members and assignments take %d bytes; raise max.message.bytes of the topic __consumer_offsets", bytes),
	}}
}
