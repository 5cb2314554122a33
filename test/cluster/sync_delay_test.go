// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package cluster

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"sync"
	"sync/atomic"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"gregor/internal/testing/process"
)

// syncDelay adds an exact time to each sync of a node. Throttling the device cannot do that, because one sync waits for
// the device several times. The kernel reports the node's calls and holds them until they are released; see
// seccomp_unotify(2). It needs Linux 5.19.
type syncDelay struct {
	delay   atomic.Int64 // a time.Duration
	delayed atomic.Int64 // counts the calls
}

// heldCall is struct seccomp_notif.
type heldCall struct {
	id        uint64
	thread, _ uint32
	number, _ uint32
	_         uint64
	args      [6]uint64
}

// callRelease is struct seccomp_notif_resp.
type callRelease struct {
	id, _    uint64
	_, flags uint32
}

// start is process.Start for a program whose syncs can be delayed.
func (d *syncDelay) start(cmd *exec.Cmd) (started *process.Process, err error) {
	done := make(chan struct{})
	go func() {
		// The program inherits the filter from this thread, which ends with the goroutine and must outlive the program.
		runtime.LockOSThread()
		var listener int
		if listener, err = reportSyncs(); err == nil {
			go d.serve(listener)
			started, err = process.Start(cmd)
		}

		running := started
		close(done)
		for running != nil && !running.Ended() {
			time.Sleep(time.Second)
		}
	}()
	<-done
	return started, err
}

// reportSyncs installs the filter on the calling thread.
func reportSyncs() (listener int, err error) {
	filter := []unix.SockFilter{{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}} // It loads the number of the call.
	for _, number := range []uint32{unix.SYS_FSYNC, unix.SYS_FDATASYNC, unix.SYS_SYNCFS, unix.SYS_PWRITE64} {
		filter = append(filter,
			unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JEQ, K: number, Jf: 1},
			unix.SockFilter{Code: unix.BPF_RET, K: unix.SECCOMP_RET_USER_NOTIF})
	}
	filter = append(filter, unix.SockFilter{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW})

	// Without the second flag, each signal of Go's runtime would start the delay again.
	const flags = unix.SECCOMP_FILTER_FLAG_NEW_LISTENER | unix.SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	fd, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, flags, uintptr(unsafe.Pointer(&program)))
	if errno != 0 {
		return 0, fmt.Errorf("install the filter that delays syncs: %w", errno)
	}
	return int(fd), nil
}

// serve returns when no thread has the filter any more.
func (d *syncDelay) serve(listener int) {
	defer func() { _ = unix.Close(listener) }()
	var held sync.WaitGroup
	defer held.Wait()

	for {
		events := []unix.PollFd{{Fd: int32(listener), Events: unix.POLLIN}}
		if _, err := unix.Poll(events, -1); errors.Is(err, unix.EINTR) {
			continue
		}
		if events[0].Revents&unix.POLLHUP != 0 {
			return
		}

		var call heldCall
		_, _, errno := unix.Syscall(unix.SYS_IOCTL, uintptr(listener), unix.SECCOMP_IOCTL_NOTIF_RECV, uintptr(unsafe.Pointer(&call)))
		if errno == 0 { // Otherwise a signal has interrupted one of the two sides.
			held.Go(func() { d.release(listener, call) })
		}
	}
}

func (d *syncDelay) release(listener int, call heldCall) {
	if delay := time.Duration(d.delay.Load()); delay > 0 && call.syncs() {
		d.delayed.Add(1)
		time.Sleep(delay)
	}

	release := callRelease{id: call.id, flags: unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE}
	for errno := unix.EINTR; errno == unix.EINTR; { // Another error means that the program has ended.
		_, _, errno = unix.Syscall(unix.SYS_IOCTL, uintptr(listener), unix.SECCOMP_IOCTL_NOTIF_SEND, uintptr(unsafe.Pointer(&release)))
	}
}

// syncs is false for a write that only reaches the page cache.
func (c heldCall) syncs() bool {
	if c.number != unix.SYS_PWRITE64 {
		return true
	}

	info, err := os.ReadFile(fmt.Sprintf("/proc/%d/fdinfo/%d", c.thread, c.args[0]))
	if err != nil {
		return false
	}
	var position, flags int64
	_, err = fmt.Sscanf(string(info), "pos: %d\nflags: %o", &position, &flags)
	return err == nil && flags&unix.O_DSYNC != 0
}
