// SPDX-License-Identifier: Apache-2.0

//go:build unix

package descriptors

import (
	"math"

	"golang.org/x/sys/unix"
)

func systemLimit() Limit {
	var limit unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &limit); err != nil || limit.Cur > math.MaxInt32 {
		return Unlimited
	}
	return Limit(limit.Cur)
}
