// SPDX-License-Identifier: Apache-2.0

// Package await polls for a state that another process or goroutine brings about.
package await

import (
	"errors"
	"fmt"
	"net"
	"testing"
	"time"
)

// Limit is longer than anything in a test takes, even on a busy machine.
const Limit = 3 * time.Minute

const interval = 50 * time.Millisecond

// Success repeats an attempt until it succeeds. After the limit it returns the last attempt's error.
func Success(limit time.Duration, attempt func() error) error {
	deadline := time.Now().Add(limit)
	for {
		err := attempt()
		if err == nil {
			return nil
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("not within %v: %w", limit, err)
		}
		time.Sleep(interval)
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
