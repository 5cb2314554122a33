// SPDX-License-Identifier: Apache-2.0

package wire

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// hungUp tells whether the client has closed the connection, also if there are bytes to read: with
// TLS the last ones say that it ends.
func hungUp(raw syscall.RawConn) bool {
	if raw == nil {
		return false
	}
	gone := false
	_ = raw.Control(func(fd uintptr) {
		p := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLRDHUP}}
		n, err := unix.Poll(p, 0)
		gone = err == nil && n > 0 && p[0].Revents != 0
	})
	return gone
}
