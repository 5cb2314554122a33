// SPDX-License-Identifier: Apache-2.0

package wait

import (
	"sync"
	"sync/atomic"
)

// Wake wakes the loop that receives from c, and never blocks. The channel needs a capacity of one, so that a call is
// kept while the loop is busy. Several calls may wake it only once.
func Wake(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// InParallel calls do with 0 to n-1, at most width at a time, and returns when all calls have ended. After an error it
// begins no further call, and returns that error. The caller's goroutine takes part, so a single call starts no other.
//
// errgroup is not used, because it starts a goroutine for each call, and each flush of the logs passes through here.
func InParallel(n, width int, do func(i int) error) error {
	if n == 1 {
		return do(0)
	}

	var next atomic.Int64
	var failed atomic.Pointer[error]
	work := func() {
		for i := int(next.Add(1)) - 1; i < n && failed.Load() == nil; i = int(next.Add(1)) - 1 {
			if err := do(i); err != nil {
				failed.CompareAndSwap(nil, &err)
			}
		}
	}

	var others sync.WaitGroup
	for range min(n, width) - 1 {
		others.Go(work)
	}
	work()
	others.Wait()

	if err := failed.Load(); err != nil {
		return *err
	}
	return nil
}
