// SPDX-License-Identifier: Apache-2.0

// Package apierror decides which error code and message a response has for an error.
//
// One of Kafka's errors is a *kerr.Error, an Error, which adds a message, or an error that wraps
// one of them. Packages translate their own errors into Kafka's. Any other error becomes
// UNKNOWN_SERVER_ERROR.
package apierror

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Error is one of Kafka's errors with a specific message.
type Error struct {
	Kind    *kerr.Error
	Message string // without the error's name
}

func (e *Error) Error() string { return e.Kind.Message + ": " + e.Message }
func (e *Error) Unwrap() error { return e.Kind }

// New returns an Error with a formatted message.
func New(kind *kerr.Error, format string, args ...any) *Error {
	return &Error{kind, fmt.Sprintf(format, args...)}
}

// FromAnswer returns the error in another node's response; nil for code 0. If message is nil, it
// has Kafka's description of the code.
func FromAnswer(code int16, message *string) error {
	kind := kerr.TypedErrorForCode(code)
	switch {
	case kind == nil:
		return nil
	case message == nil:
		return &Error{kind, kind.Description}
	}
	return &Error{kind, *message}
}

// Kind returns the Kafka error that err is or wraps. It returns nil if there is none, as for a bug
// or a failing disk.
func Kind(err error) *kerr.Error {
	var k *kerr.Error
	switch {
	case errors.As(err, &k):
		return k
	case errors.Is(err, context.DeadlineExceeded):
		return kerr.RequestTimedOut
	}
	return nil
}

// Code returns the error code for err: 0 for nil.
func Code(err error) int16 {
	if err == nil {
		return 0
	}
	if k := Kind(err); k != nil {
		return k.Code
	}
	return kerr.UnknownServerError.Code
}

// Answer returns the error code and message for err: 0 and nil for nil. The message is that of the
// Error that err is or wraps, or else err's text without the name of Kafka's error. As in Kafka, it
// is nil if it only says what the code means.
func Answer(err error) (code int16, message *string) {
	if err == nil {
		return 0, nil
	}
	text := err.Error()
	var e *Error
	if errors.As(err, &e) {
		text = e.Message
	} else if k := Kind(err); k != nil {
		text = strings.TrimPrefix(text, k.Message+": ")
	}
	if k := Kind(err); k != nil && text == k.Description {
		return k.Code, nil
	}
	return Code(err), &text
}
