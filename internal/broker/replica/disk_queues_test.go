// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"strings"
	"sync"
	"testing"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/base/wait"
	"gregor/internal/broker/meta"
	"gregor/internal/testing/assert"
)

// hangInAppend stalls the directory of p while an append holds its locks. resume returns when all steps have ended.
func hangInAppend(t *testing.T, disk *vfs.Faulty, p *Partition) (resume func()) {
	dir := p.Log().Dir()
	writing, resumed := make(chan struct{}, 1), make(chan struct{})
	disk.Add(vfs.Rule{Before: func(c vfs.Call) {
		if strings.HasPrefix(c.Path, dir.Path()) {
			wait.Wake(writing)
			<-resumed
		}
	}})
	var appending sync.WaitGroup
	appending.Go(func() { p.Append(records(t, 0, 1), 1, AppendOptions{ExpectedEpoch: NoEpoch}) })
	<-writing
	dir.SetUnresponsive(true)

	return func() {
		dir.SetUnresponsive(false)
		close(resumed)
		appending.Wait()
		p.table.queues.awaitEmpty()
	}
}

// awaitSteps is for a loaded machine, on which the queue of a healthy directory may be given up too.
func awaitSteps(p *Partition) {
	ended := make(chan struct{})
	p.table.newRound().add(p, func() error {
		close(ended)
		return nil
	})
	<-ended
}

func TestRolesOnAHangingDiskFollowLater(t *testing.T) {
	t.Parallel()
	disk := vfs.NewFaulty(vfs.NewMem())
	w := begin(t, disk, 2)
	defer w.stop()
	w.table.Strays(meta.Empty())
	hanging, healthy := w.topic(1, "hanging", 1, nil)[0], w.topic(2, "healthy", 1, nil)[0]

	resume := hangInAppend(t, disk, hanging)
	w.elect(1, 2, 1)
	w.elect(1, 1, 2)
	w.elect(2, 1, 1)
	w.table.Tick(time.Now())
	awaitSteps(healthy)
	assert.Equal(t, "unavailable on the hanging disk", hanging.Unavailable(), true)
	assert.Equal(t, "unavailable on the healthy disk", healthy.Unavailable(), false)
	assert.Equal(t, "epoch on the healthy disk", w.produce(healthy, records(t, 0, 1), -1).LeaderEpoch, 1)

	resume()
	assert.Equal(t, "unavailable after the hang", hanging.Unavailable(), false)
	assert.Equal(t, "epoch after the hang", w.produce(hanging, records(t, 1, 1), -1).LeaderEpoch, 2)
}

func TestLateDeletionSparesARecreatedTopic(t *testing.T) {
	t.Parallel()
	disk := vfs.NewFaulty(vfs.NewMem())
	w := begin(t, disk, 2)
	defer w.stop()
	w.table.Strays(meta.Empty())

	resume := hangInAppend(t, disk, w.topic(1, "t", 1, nil)[0])
	w.mustApply(meta.RemoveTopicRecord{ID: meta.UUID{1}})
	w.topic(2, "t", 1, nil)
	w.mustApply(meta.RemoveTopicRecord{ID: meta.UUID{2}})
	last := w.topic(3, "t", 1, nil)[0]
	assert.Equal(t, "unavailable without a log", last.Unavailable(), true)

	resume()
	assert.Equal(t, "first offset", w.produce(last, records(t, 0, 2), -1).BaseOffset, 0)
	assert.Equal(t, "records", len(assert.Must(readAll(last, 0, ReadUncommitted))), 2)
}
