// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"runtime"
	"sync"
	"testing"

	"gregor/internal/base/vfs"
)

func TestCommittedEndIsNotReadHalfPublished(t *testing.T) {
	t.Parallel()
	w := begin(t, vfs.NewMem(), 1)
	defer w.stop()
	p := w.topic(1, "t", 1, func(*TopicConfig) {})[0]
	w.produce(p, records(t, 0, 1), -1)

	// This is the state in the middle of publishHW.
	p.mu.Lock()
	p.lso.Store(0)
	var asking sync.WaitGroup
	asking.Go(func() {
		if at, err := p.OffsetAt(Latest, ReadCommitted, NoEpoch, true); err != nil || at.Offset != 1 {
			t.Errorf("the committed end after an acknowledged record: %d, %v; want 1", at.Offset, err)
		}
	})
	for range 1000 {
		runtime.Gosched()
	}
	p.lso.Store(1)
	p.mu.Unlock()
	asking.Wait()
}
