// SPDX-License-Identifier: Apache-2.0

package command

import (
	"errors"
	"fmt"
)

// ExitStatus ends a command with a status and no further message.
type ExitStatus int

func (s ExitStatus) Error() string { return fmt.Sprintf("status %d", int(s)) }

type usageError struct{ error }

func (u *usageError) Unwrap() error { return u.error }

// Usage marks err as an invalid command line, for which the exit status is 2.
func Usage(err error) error { return &usageError{err} }

// Usagef is Usage with a formatted message.
func Usagef(format string, args ...any) error { return Usage(fmt.Errorf(format, args...)) }

// IsUsage reports whether err is an invalid command line.
func IsUsage(err error) bool {
	_, ok := errors.AsType[*usageError](err)
	return ok
}
