// SPDX-License-Identifier: Apache-2.0

// Package sockerr recognises the errors of sockets on every system.
package sockerr

import (
	"errors"
	"syscall"
)

// winsock has the numbers by which Windows reports each error. On Windows, constants such as syscall.ECONNREFUSED are
// inventions of Go that no call returns. No other system has error numbers as high as these.
var winsock = map[syscall.Errno]syscall.Errno{
	syscall.EAFNOSUPPORT:  10047,
	syscall.EADDRINUSE:    10048,
	syscall.EADDRNOTAVAIL: 10049,
	syscall.ENETUNREACH:   10051,
	syscall.ECONNRESET:    10054,
	syscall.ECONNREFUSED:  10061,
}

// Is is errors.Is for the error of a socket. For example, Is(err, syscall.EADDRINUSE) is also true for WSAEADDRINUSE.
func Is(err error, target syscall.Errno) bool {
	onWindows, differs := winsock[target]
	return errors.Is(err, target) || (differs && errors.Is(err, onWindows))
}
