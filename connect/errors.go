// SPDX-License-Identifier: Apache-2.0

package connect

import (
	"errors"
	"fmt"
	"time"
)

// ErrDone is the error that [SourceTask.Read] returns to end its task successfully and permanently,
// for example after a finished import.
var ErrDone = errors.New("nothing more to read")

// RetriableError marks a temporary failure, after which the worker repeats the call that failed.
// After other errors, and after any error of Open or Plan, the task or connector is restarted
// instead. [Retriable] and [RetryAfter] create a RetriableError.
type RetriableError struct {
	// Err is the cause of the failure.
	Err error
	// After is the delay before the call is repeated. Zero selects exponential back-off.
	After time.Duration
}

// Error returns the message of the wrapped error.
func (e *RetriableError) Error() string { return e.Err.Error() }

// Unwrap returns the wrapped error, for errors.Is and errors.As.
func (e *RetriableError) Unwrap() error { return e.Err }

// Retriable marks err as temporary, so that the worker repeats the failed call with exponential
// back-off. If err is nil, the result is nil.
func Retriable(err error) error { return RetryAfter(err, 0) }

// RetryAfter marks err as temporary, so that the worker repeats the failed call after the given
// delay. If err is nil, the result is nil.
func RetryAfter(err error, delay time.Duration) error {
	if err == nil {
		return nil
	}
	return &RetriableError{Err: err, After: delay}
}

// PermanentError marks a failure that a person must fix, such as a refused login. The worker
// restarts the task only after the longest back-off.
type PermanentError struct{ Err error }

// Error returns the message of the wrapped error.
func (e *PermanentError) Error() string { return e.Err.Error() }

// Unwrap returns the wrapped error, for errors.Is and errors.As.
func (e *PermanentError) Unwrap() error { return e.Err }

// Permanent wraps err in a [PermanentError], which marks a failure that a person must fix. If err
// is nil, the result is nil.
func Permanent(err error) error {
	if err == nil {
		return nil
	}
	return &PermanentError{Err: err}
}

// RecurringError marks a failure that harms the external system each time that a restart repeats
// the failure, for example by using up the delivery attempts of queued messages. After three such
// failures without a recovery, the task stays failed.
type RecurringError struct{ Err error }

// Error returns the message of the wrapped error.
func (e *RecurringError) Error() string { return e.Err.Error() }

// Unwrap returns the wrapped error, for errors.Is and errors.As.
func (e *RecurringError) Unwrap() error { return e.Err }

// Recurring wraps err in a [RecurringError], which limits how often the task restarts. If err is
// nil, the result is nil.
func Recurring(err error) error {
	if err == nil {
		return nil
	}
	return &RecurringError{Err: err}
}

// RecordError is the error with which [SinkTask.Write] names one bad record. The worker treats the
// records before the bad record as accepted.
type RecordError struct {
	// Index is the position of the bad record in the slice that was passed to Write.
	Index int
	// Err says why the record was refused.
	Err error
}

// Error returns the index of the bad record and the message of the wrapped error.
func (e *RecordError) Error() string { return fmt.Sprintf("record %d: %v", e.Index, e.Err) }

// Unwrap returns the wrapped error, for errors.Is and errors.As.
func (e *RecordError) Unwrap() error { return e.Err }

// SettingError reports an invalid setting. The worker treats a SettingError like a
// [PermanentError]. [InvalidSetting] creates a SettingError.
type SettingError struct {
	// Name is the name of the invalid setting.
	Name string
	// Message is the complete text of the error, which should also name the setting.
	Message string
}

// Error returns [SettingError.Message].
func (e *SettingError) Error() string { return e.Message }

// InvalidSetting returns a [*SettingError] for the named setting. The reason is formatted as by
// fmt.Sprintf.
func InvalidSetting(name, format string, args ...any) error {
	return &SettingError{name, fmt.Sprintf("Invalid value for configuration %s: %s", name, fmt.Sprintf(format, args...))}
}
