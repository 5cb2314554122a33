// SPDX-License-Identifier: Apache-2.0

package startup

import (
	"os"
	"runtime"
	"strings"
	"unsafe"

	"gregor/internal/config"
)

// HideSecretArguments overwrites secrets in the command line that other users of a Linux machine
// can list. os.Args keeps copies. Until it has run, the secrets are visible.
func HideSecretArguments() {
	if runtime.GOOS != "linux" {
		return
	}
	for i := 1; i < len(os.Args); i++ {
		arg := os.Args[i]
		os.Args[i] = strings.Clone(arg)
		// The runtime's strings point to the memory that /proc/PID/cmdline shows.
		listed := unsafe.Slice(unsafe.StringData(arg), len(arg))
		for j := config.SecretStart(os.Args[i-1], arg); j < len(listed); j++ {
			listed[j] = '*'
		}
	}
}
