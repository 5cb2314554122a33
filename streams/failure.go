// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"gregor/streams/internal/engine"
	"gregor/streams/internal/task"
)

// Errors by which a function decides about a record. They are no failures.
const (
	// Skip drops the record.
	Skip = engine.Skip
	// Delete, returned by an aggregator, removes the entry.
	Delete = engine.Delete
)

// Failure is the error of a record that could not be handled:
//
//	struct {
//		Stage      Stage
//		Node, Site string // the operator, and the file and line that added it
//		Origin     Origin
//		Key, Value []byte // of the input record, or of a result that was held back or refused
//		Headers    []Header
//		Time       time.Time
//		Attempt    int // counts from 1
//		Err        error
//		Stack      string // of a panic
//	}
type Failure = task.Failure

// Origin is the place of an input record. In a timer, Topic is empty and Offset is -1.
//
//	struct {
//		Topic     string
//		Partition int32
//		Offset    int64
//	}
type Origin = task.Origin

// Stage is the step at which a record failed, as a string.
type Stage = task.Stage

// The stages of a [Failure].
const (
	StageDecode  Stage = task.Decoding
	StageProcess Stage = task.Processing
	StageEncode  Stage = task.Encoding
	StageProduce Stage = task.Producing
)

// Verdict says what becomes of a record that failed.
type Verdict = task.Verdict

// The verdicts. After DeadLetter and Drop, what other operators have done with the record remains.
const (
	// Fail stops the application before the record is committed.
	Fail Verdict = task.Fail
	// DeadLetter sends the record to the dead-letter topic, with the headers of KIP-1034.
	DeadLetter Verdict = task.DeadLetter
	// Drop counts the record and goes on.
	Drop Verdict = task.Drop
	// Retry tries again after 100 ms, and doubles the pause up to 3.2 s.
	Retry Verdict = task.Retry
)
