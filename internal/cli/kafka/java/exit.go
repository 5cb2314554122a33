// SPDX-License-Identifier: Apache-2.0

package java

import (
	"errors"
	"fmt"
	"io"
)

// Exit ends a tool with a status. It carries the last line for standard error and, if the arguments
// were wrong, the usage to print below it.
type Exit struct {
	Status int
	Text   string
	Usage  func(io.Writer)
	Partly bool // The tool did less than it was asked for, and has said so.
}

func (x *Exit) Error() string { return x.Text }

// Failf ends a tool with status 1 and a line on standard error.
func Failf(format string, args ...any) error {
	return &Exit{Status: 1, Text: fmt.Sprintf(format, args...)}
}

// IsExit reports whether err already says how the tool ends, so that the tool must pass it on unchanged.
func IsExit(err error) bool {
	_, ok := errors.AsType[*Exit](err)
	return ok
}
