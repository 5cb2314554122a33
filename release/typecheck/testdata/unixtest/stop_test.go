// SPDX-License-Identifier: Apache-2.0

package unixtest

import (
	"syscall"
	"testing"
)

func TestStop(t *testing.T) { t.Log(syscall.SIGSTOP) }
