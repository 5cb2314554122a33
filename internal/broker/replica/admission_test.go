// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/base/vfs"
	"gregor/internal/testing/assert"
)

func TestWhatEndsTheWaitOfAnAppend(t *testing.T) {
	t.Parallel()
	const backlog = 1 << 30
	notLeader := kerr.NotLeaderForPartition.Code
	for _, c := range []struct {
		name    string
		durable bool
		event   func(*world)
		// want is the error code, and after when the append returns. The event comes after a second.
		want  int16
		after time.Duration
	}{
		{"the topic is not durable", false, func(*world) {}, 0, 0},
		{"the disk has caught up", true, func(w *world) { w.dirs[0].EndAdmission(backlog) }, 0, time.Second},
		{"the caller's time is over", true, func(*world) {}, 0, time.Minute},
		{"the partition has no leader", true, func(w *world) { w.elect(1, -1, 1) }, notLeader, time.Second},
		{"the disk hangs", true, func(w *world) { w.table.SetHanging(w.dirs) }, notLeader, time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := begin(t, vfs.NewMem(), 1)
			defer w.stop()
			p := w.topic(1, "t", 1, func(config *TopicConfig) { config.Log.Durable = c.durable })[0]
			w.dirs[0].TryAdmit(backlog)
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()

			began, content, returned := time.Now(), records(t, 0, 1), make(chan struct{})
			go func() {
				defer close(returned)
				_, err := p.Append(content, 1, AppendOptions{ExpectedEpoch: NoEpoch, Pacer: Within{ctx}})
				assert.Equal(t, "error code if "+c.name, Code(err), c.want)
				assert.Equal(t, "the wait if "+c.name, time.Since(began).Round(time.Second), c.after)
			}()
			time.Sleep(time.Second)
			c.event(w)
			<-returned
		})
	}
}
