// SPDX-License-Identifier: Apache-2.0

package nonblocking

import (
	"fmt"
	"io"
	"io/fs"
	"os"
	"syscall"
)

// Pipe is Conn for a pipe that lasts as long as the process, such as standard input. access is os.O_RDONLY or os.O_WRONLY.
// It opens the pipe again, because other processes can share the mode of f.
func Pipe(f *os.File, access int) io.ReadWriter {
	info, err := f.Stat()
	if !supported || err != nil || info.Mode().Type() != fs.ModeNamedPipe {
		return f
	}
	own, err := os.OpenFile(fmt.Sprint("/proc/self/fd/", f.Fd()), access|syscall.O_NONBLOCK, 0)
	if err != nil { // The pipe may belong to another user.
		return f
	}
	raw, _ := own.SyscallConn() // It fails only for nil.
	return newStream(raw)
}
