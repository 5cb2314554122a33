// SPDX-License-Identifier: Apache-2.0

//go:build unix

package child

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"runtime"
	"syscall"
)

// tie makes the process group of p end with this process, or at release. A shell in that group waits for the end of a
// pipe that only this process holds. That also works on macOS, and for the programs that a plug-in starts.
func tie(p *os.Process) (release func(), _ error) {
	watcher := exec.Command("/bin/sh", "-c", `trap "" HUP INT TERM; read line; kill -s KILL 0`)
	watcher.Env = []string{}
	watcher.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pgid: p.Pid}
	pipe, err := watcher.StdinPipe()
	if err != nil {
		return nil, err
	}

	err = watcher.Start()
	if err != nil && runtime.GOOS == "linux" {
		return func() {}, nil // An image may have no shell. The kernel then ends the process itself.
	}
	if err != nil {
		return nil, fmt.Errorf("starting the process that watches Java: %w", err)
	}

	return func() {
		_ = syscall.Kill(-p.Pid, syscall.SIGKILL) // The watcher keeps the group's id from being reused.
		pipe.Close()
		_ = watcher.Wait()
	}, nil
}

func terminate(p *os.Process) error { return p.Signal(syscall.SIGTERM) }

func isPrivate(info fs.FileInfo) bool {
	stat, ok := info.Sys().(*syscall.Stat_t)
	return ok && int(stat.Uid) == os.Geteuid() && info.Mode().Perm()&0o077 == 0
}
