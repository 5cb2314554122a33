// SPDX-License-Identifier: Apache-2.0

//go:build !linux

package wire

import "syscall"

// acknowledgedBytes returns 0: on this system only a completed write counts as a reader's progress.
func acknowledgedBytes(syscall.RawConn) int64 { return 0 }

func unreadBytes(syscall.RawConn) (n int, isKnown bool) { return 0, false }
