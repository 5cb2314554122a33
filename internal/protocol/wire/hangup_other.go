// SPDX-License-Identifier: Apache-2.0

//go:build !linux

package wire

import "syscall"

// hungUp returns false: on this system a client with TLS that left is noticed when a response is
// written.
func hungUp(syscall.RawConn) bool { return false }
