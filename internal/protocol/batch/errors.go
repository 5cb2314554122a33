// SPDX-License-Identifier: Apache-2.0

package batch

import "errors"

var (
	// ErrIncomplete: there are fewer bytes than the batch has, or none.
	ErrIncomplete = errors.New("batch: incomplete")
	// ErrCorrupt matches every *CorruptError, for errors.Is.
	ErrCorrupt = errors.New("batch: corrupt")
	// ErrInvalid matches every *RecordErrors, for errors.Is.
	ErrInvalid = errors.New("batch: refused")
	// ErrTooLarge: a decompressed body exceeds the caller's limit.
	ErrTooLarge = errors.New("batch: decompressed body exceeds the limit")
	// ErrUnknownCodec: the compression type does not exist.
	ErrUnknownCodec = errors.New("batch: unknown compression type")
)

// CorruptError: the bytes do not match the format or the checksum.
type CorruptError struct {
	Reason string
	Cause  error // nil, or the decompressor's error
}

func (e *CorruptError) Error() string {
	if e.Cause != nil {
		return "batch: corrupt: " + e.Reason + ": " + e.Cause.Error()
	}
	return "batch: corrupt: " + e.Reason
}

func (e *CorruptError) Is(target error) bool { return target == ErrCorrupt }
func (e *CorruptError) Unwrap() error        { return e.Cause }

func corrupt(reason string) error { return &CorruptError{Reason: reason} }
