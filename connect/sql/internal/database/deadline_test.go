// SPDX-License-Identifier: Apache-2.0

package database

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/wait"
)

// slowConn takes a time for each answer, and has three rows.
type slowConn struct {
	Conn
	delay time.Duration
}

func (c slowConn) Exec(ctx context.Context, _ ...Statement) error { return wait.Sleep(ctx, c.delay) }

func (c slowConn) Writers(ctx context.Context) (_, _ []string, _ error) {
	return nil, nil, wait.Sleep(ctx, c.delay)
}

func (c slowConn) Query(ctx context.Context, _ Statement, begin func([]Column) (RowFunc, error)) error {
	each, err := begin(nil)
	for i := 0; i < 3 && err == nil; i++ {
		if err = wait.Sleep(ctx, c.delay); err == nil {
			err = each(nil)
		}
	}
	return err
}

func TestEveryCallEndsWhenTheDatabaseIsSilent(t *testing.T) {
	slowReader := func([]Column) (RowFunc, error) {
		return func([][]byte) error { time.Sleep(time.Hour); return nil }, nil
	}
	for delay, want := range map[time.Duration]string{59 * time.Second: "none", 61 * time.Second: "retriable"} {
		synctest.Test(t, func(t *testing.T) {
			conn := timedConn{slowConn{delay: delay}, time.Minute}
			_, _, writersErr := conn.Writers(t.Context())
			for call, err := range map[string]error{
				"Exec": conn.Exec(t.Context(), Statement{}), "Query": conn.Query(t.Context(), Statement{}, slowReader),
				"Writers": writersErr,
			} {
				if got := classOf(err); got != want || (err != nil && !errors.Is(err, errSilent)) {
					t.Errorf("%s with answers after %v: error %v is %s, want %s", call, delay, err, got, want)
				}
			}
		})
	}
}
