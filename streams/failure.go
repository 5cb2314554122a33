// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"gregor/streams/internal/engine"
	"gregor/streams/internal/task"
)

// Errors by which a function decides about a record. They are not failures.
const (
	// Skip is the error that an operator's function returns to drop the current record. Skip does
	// not count as a [Failure].
	Skip = engine.Skip
	// Delete is the error that an aggregating function returns to remove the key's entry from the
	// table. Delete does not count as a [Failure].
	Delete = engine.Delete
)

// Failure is the error for a record that could not be decoded, processed, encoded or produced.
// [Config.OnError] receives each Failure, and decides what happens to the record.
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

// Origin is the topic, partition and offset of an input record. While a timer runs, Topic is empty
// and Offset is -1.
//
//	struct {
//		Topic     string
//		Partition int32
//		Offset    int64
//	}
type Origin = task.Origin

// Stage is a string that names the step at which a record failed: [StageDecode], [StageProcess],
// [StageEncode] or [StageProduce].
type Stage = task.Stage

// The stages of a [Failure].
const (
	// StageDecode means that an input record or an entry of the task's own stores could not be
	// decoded, or that the record's time was refused.
	StageDecode Stage = task.Decoding
	// StageProcess means that an operator failed, for example because its function returned an
	// error or panicked.
	StageProcess Stage = task.Processing
	// StageEncode means that a key or a value could not be encoded.
	StageEncode Stage = task.Encoding
	// StageProduce means that a result could not be written to its topic, for example because the
	// result is too large.
	StageProduce Stage = task.Producing
)

// Verdict is the decision of [Config.OnError] about a record that failed: [Fail], [DeadLetter],
// [Drop] or [Retry].
type Verdict = task.Verdict

// The verdicts about a record that failed.
const (
	// Fail is the verdict that stops the application before the failed record is committed.
	Fail Verdict = task.Fail
	// DeadLetter is the verdict that sends the failed record to the topic [Config.DeadLetter], with
	// the headers of KIP-1034. The record's effects on other operators remain.
	DeadLetter Verdict = task.DeadLetter
	// Drop is the verdict that counts the failed record as dropped, and continues. The record's
	// effects on other operators remain.
	Drop Verdict = task.Drop
	// Retry is the verdict that tries the failed step again after a pause. The pause begins at 100
	// ms, and doubles with each attempt up to 3.2 s.
	Retry Verdict = task.Retry
)
