// SPDX-License-Identifier: Apache-2.0

package logmodel

import "errors"

// Each violation wraps one of these errors.
var (
	ErrSkipped     = errors.New("skipped record")
	ErrWrongRecord = errors.New("wrong record")
	ErrIsolation   = errors.New("wrong isolation")
	ErrOffsets     = errors.New("wrong offsets")
	ErrUndeleted   = errors.New("deleted records are back")
	ErrRefused     = errors.New("wrong refusal")
	ErrLimit       = errors.New("exceeded limit")
	ErrWithheld    = errors.New("withheld records")
	ErrLate        = errors.New("late answer")
	ErrEarly       = errors.New("early answer")
	ErrStarved     = errors.New("starved partition")
	ErrResurrected = errors.New("record outlives its tombstone or marker")
	ErrUncompacted = errors.New("unfinished compaction")
	ErrSearch      = errors.New("wrong search result")
)
