// SPDX-License-Identifier: Apache-2.0

// Package await polls for a state that another process or goroutine brings about.
package await

import (
	"errors"
	"fmt"
	"net"
	"regexp"
	"testing"
	"time"
)

// Limit is longer than anything in a test takes, even on a busy machine.
const Limit = 3 * time.Minute

// The pauses between attempts: as a rule, and for conditions that cost nearly nothing.
const (
	interval      = 50 * time.Millisecond
	shortInterval = 5 * time.Millisecond
)

// Success repeats an attempt until it succeeds. After the limit it returns the last attempt's error.
func Success(limit time.Duration, attempt func() error) error {
	return repeat(limit, interval, attempt)
}

func repeat(limit, pause time.Duration, attempt func() error) error {
	deadline := time.Now().Add(limit)
	for {
		err := attempt()
		if err == nil {
			return nil
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("not within %v: %w", limit, err)
		}
		time.Sleep(pause)
	}
}

// Listener waits until a TCP address accepts connections.
func Listener(limit time.Duration, addr string) error {
	return Success(limit, func() error {
		conn, err := net.DialTimeout("tcp", addr, limit)
		if err != nil {
			return err
		}
		return conn.Close()
	})
}

// Until waits for a condition, and fails the test after Limit. The condition also describes the present
// state, for the message.
func Until(t testing.TB, what string, condition func() (holds bool, state string)) {
	t.Helper()
	err := Success(Limit, func() error {
		holds, state := condition()
		if !holds {
			return errors.New(state)
		}
		return nil
	})
	if err != nil {
		t.Fatalf("%s: %v", what, err)
	}
}

// True is Until for a cheap condition that has no state to show. It polls more often.
func True(t testing.TB, what string, condition func() bool) {
	t.Helper()
	err := repeat(Limit, shortInterval, func() error {
		if !condition() {
			return errors.New("it has not happened")
		}
		return nil
	})
	if err != nil {
		t.Fatalf("%s: %v", what, err)
	}
}

// Match is Until for a text that must match a regular expression. Observing it must have no effect that only the
// first call can report.
func Match(t testing.TB, observe func() string, pattern string) {
	t.Helper()
	want := regexp.MustCompile(pattern)
	Until(t, "a match of "+pattern, func() (bool, string) {
		got := observe()
		return want.MatchString(got), fmt.Sprintf("the text is %.2000s", got)
	})
}
