// SPDX-License-Identifier: Apache-2.0

//go:build !linux

package wire

import (
	"syscall"
	"time"
)

// acknowledgedBytes returns 0: on this system only a completed write counts as a reader's progress.
func acknowledgedBytes(syscall.RawConn) int64 { return 0 }

func unreadBytes(syscall.RawConn) (n int, took time.Duration, isKnown bool) { return 0, 0, false }
