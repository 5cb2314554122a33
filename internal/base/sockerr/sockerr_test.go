// SPDX-License-Identifier: Apache-2.0

package sockerr

import (
	"os"
	"syscall"
	"testing"
)

func TestIs(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		got, target syscall.Errno
		want        bool
	}{
		{syscall.ECONNREFUSED, syscall.ECONNREFUSED, true},
		{10061, syscall.ECONNREFUSED, true},
		{10048, syscall.EADDRINUSE, true},
		{10048, syscall.ECONNREFUSED, false},
		{syscall.EPIPE, syscall.EPIPE, true},
		{0, syscall.EPIPE, false},
	} {
		if got := Is(os.NewSyscallError("connect", c.got), c.target); got != c.want {
			t.Errorf("error %d as %v: %v, want %v", c.got, c.target, got, c.want)
		}
	}
}
