// SPDX-License-Identifier: Apache-2.0

package wire

import (
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// acknowledgedBytes returns how many bytes the client's side of a TCP connection has received, or 0 if that is unknown.
func acknowledgedBytes(raw syscall.RawConn) (n int64) {
	if raw == nil {
		return 0
	}

	_ = raw.Control(func(fd uintptr) {
		if info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO); err == nil {
			n = int64(info.Bytes_acked)
		}
	})
	return n
}

// unreadBytes returns how many bytes the socket has received that were not read yet. The last of them arrived the time took after the
// last response, or after the start of the connection. The kernel measures that, so it does not matter how late the caller asks.
func unreadBytes(raw syscall.RawConn) (n int, took time.Duration, isKnown bool) {
	if raw == nil {
		return 0, 0, false
	}

	_ = raw.Control(func(fd uintptr) {
		unread, err := unix.IoctlGetUint32(int(fd), unix.SIOCINQ)
		n, isKnown = int(unread), err == nil
		if info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO); err == nil {
			took = (time.Duration(info.Last_data_sent) - time.Duration(info.Last_data_recv)) * time.Millisecond
		}
	})
	return n, took, isKnown
}
