// SPDX-License-Identifier: Apache-2.0

package await

import (
	"errors"
	"fmt"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

func TestSuccess(t *testing.T) {
	for name, c := range map[string]struct {
		readyAfter time.Duration
		want       error
	}{
		"at once":         {0, nil},
		"at the limit":    {time.Second, nil},
		"after the limit": {2 * time.Second, io.EOF},
	} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			err := Success(time.Second, func() error {
				if time.Since(start) < c.readyAfter {
					return io.EOF
				}
				return nil
			})
			if !errors.Is(err, c.want) {
				t.Errorf("%s: Success() = %v, want %v", name, err, c.want)
			}
		})
	}
}

func TestListener(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if err := Listener(Limit, l.Addr().String()); err != nil {
		t.Errorf("Listener(%s) = %v, want nil", l.Addr(), err)
	}
	if err := Listener(time.Millisecond, "127.0.0.1"); err == nil {
		t.Error("Listener of an address without a port = nil, want an error")
	}
}

// failure records the message with which a test would have ended.
type failure struct {
	testing.TB
	message string
}

func (f *failure) Fatalf(format string, args ...any) { f.message = fmt.Sprintf(format, args...) }

func TestUntilReportsTheLastState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &failure{TB: t}
		Until(f, "all records", func() (bool, string) { return false, "2 of 3" })
		if want := "all records: not within 3m0s: 2 of 3"; f.message != want {
			t.Errorf("message = %q, want %q", f.message, want)
		}
	})
}

// failingTest keeps the message of a failure.
type failingTest struct {
	testing.TB
	message string
}

func (t *failingTest) Fatalf(format string, args ...any) { t.message = fmt.Sprintf(format, args...) }

func TestWaitsEndWithTheirConditionOrFail(t *testing.T) {
	for name, wait := range map[string]func(testing.TB, func() bool){
		"True":  func(t testing.TB, holds func() bool) { True(t, "the state", holds) },
		"Match": func(t testing.TB, holds func() bool) { Match(t, func() string { return fmt.Sprint(holds()) }, "^t") },
	} {
		for readyAfter, wantFailure := range map[time.Duration]bool{time.Second: false, 2 * Limit: true} {
			synctest.Test(t, func(t *testing.T) {
				observed, start := &failingTest{TB: t}, time.Now()
				wait(observed, func() bool { return time.Since(start) >= readyAfter })
				if (observed.message != "") != wantFailure || time.Since(start) < time.Second {
					t.Errorf("%s for %v ends after %v with %q, want a failure: %v", name, readyAfter, time.Since(start), observed.message,
						wantFailure)
				}
			})
		}
	}
}
