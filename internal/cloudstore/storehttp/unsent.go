// SPDX-License-Identifier: Apache-2.0

//go:build linux || darwin

package storehttp

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// limitUnsent keeps the kernel from accepting megabytes at once, whose slow departure would look like a stall. It does not
// limit the bytes in flight.
func limitUnsent(_, _ string, socket syscall.RawConn) error {
	const unsentBytes = 256 << 10
	return socket.Control(func(fd uintptr) {
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, unsentBytes) // The connection also works without it.
	})
}
