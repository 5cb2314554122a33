// SPDX-License-Identifier: Apache-2.0

// Package precise sleeps for fractions of a millisecond. An idle Go program rounds its own timers up to whole milliseconds.
package precise

import (
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// timer is a timerfd. Go's poller waits for it, so a sleeping goroutine holds no thread.
type timer struct {
	fd   int
	file *os.File // It closes fd when the pool drops the timer.
}

var idle sync.Pool

// SleepUntil never returns early. If the kernel refuses a timer, it is only as precise as time.Sleep.
func SleepUntil(due time.Time) {
	if time.Until(due) <= 0 {
		return
	}

	if t := takeTimer(); t != nil {
		t.wait(time.Until(due))
		idle.Put(t)
	}
	time.Sleep(time.Until(due))
}

// BlockUntil is SleepUntil for a program whose goroutines block in system calls. The thread that leaves Go's poller for one
// sleeper may block next, and a second sleeper would then wait up to 10 ms for the next poll. So this function holds a thread.
func BlockUntil(due time.Time) {
	for left := time.Until(due); left > 0; left = time.Until(due) {
		_ = unix.Nanosleep(new(unix.NsecToTimespec(left.Nanoseconds())), nil) // After a signal, the loop sleeps for what is left.
	}
}

func takeTimer() *timer {
	if t, ok := idle.Get().(*timer); ok {
		return t
	}
	fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	if err != nil {
		return nil
	}
	return &timer{fd: fd, file: os.NewFile(uintptr(fd), "timer")}
}

func (t *timer) wait(d time.Duration) {
	setting := unix.ItimerSpec{Value: unix.NsecToTimespec(max(1, d.Nanoseconds()))} // Zero would disarm it.
	if err := unix.TimerfdSettime(t.fd, 0, &setting, nil); err != nil {
		return
	}
	var expirations [8]byte
	_, _ = t.file.Read(expirations[:]) // SleepUntil sleeps for what is left.
}
