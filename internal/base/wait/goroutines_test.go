// SPDX-License-Identifier: Apache-2.0

package wait

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestWakeKeepsOneCall(t *testing.T) {
	c := make(chan struct{}, 1)
	Wake(c)
	Wake(c)
	if len(c) != 1 {
		t.Errorf("%d calls are kept, want 1", len(c))
	}
}

func TestInParallel(t *testing.T) {
	errFifth := errors.New("the fifth call fails")
	for _, c := range []struct {
		name          string
		n, width      int
		err           error
		calls, rounds int64
	}{
		{"nothing", 0, 4, nil, 0, 0},
		{"one", 1, 4, nil, 1, 1},
		{"more than the width", 9, 4, nil, 9, 3},
		{"an error", 9, 1, errFifth, 5, 5},
	} {
		synctest.Test(t, func(t *testing.T) {
			var calls atomic.Int64
			began := time.Now()
			err := InParallel(c.n, c.width, func(i int) error {
				calls.Add(1)
				time.Sleep(time.Second)
				if i == 4 {
					return c.err
				}
				return nil
			})

			rounds := int64(time.Since(began) / time.Second)
			if !errors.Is(err, c.err) || calls.Load() != c.calls || rounds != c.rounds {
				t.Errorf("%s: %d calls in %d rounds, error %v; want %d in %d, error %v", c.name, calls.Load(), rounds, err, c.calls, c.rounds, c.err)
			}
		})
	}
}
