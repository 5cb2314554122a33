// SPDX-License-Identifier: Apache-2.0

package node

import (
	"slices"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

func TestALeaderWithGapsGivesWayUntilItIsRepaired(t *testing.T) {
	t.Parallel()
	v := newVoters(t, 3)
	defer v.close()
	v.startAllWhole()
	v.await("three brokers", func(n *Node) bool { return inService(n) == 3 })
	preferred := v.create(v.nodes[0], "t", 1, 3).Partition(0).Replicas[0]
	i := int(preferred) - 1
	producer := client(t, v.nodes[i], kgo.DefaultProduceTopic("t"))
	for range 5 {
		assert.NoError(t, producer.ProduceSync(t.Context(), kgo.StringRecord("value")).FirstErr())
	}
	v.await("all records", func(n *Node) bool { return n.replicas.table.Named("t", 0).HighWatermark() == 5 })

	stop(t, v.nodes[i])
	removeSecondBatch(t, v.disks[i], "/data/t-0/00000000000000000000.log")
	disk, copying := vfs.NewFaulty(v.disks[i]), make(chan struct{})
	release := sync.OnceFunc(func() { close(copying) })
	defer release()
	disk.Add(vfs.Rule{Ops: vfs.OpCreate, Path: "*.log.cleaned", Before: func(vfs.Call) { <-copying }})
	v.disks[i] = disk
	v.startWhole(i, "gregor.scrub.bytes.per.second=0")

	ledBy := func(n *Node) bool { return n.Image().Partition("t", 0).Leader == preferred }
	inSync := func(n *Node) bool { return len(n.Image().Partition("t", 0).ISR) == 3 }
	elected := func(n *Node) bool {
		_, _ = n.control.client.Do(t.Context(), kmsg.NewPtrElectLeadersRequest()) // The image shows the outcome.
		return ledBy(n) && inSync(n)
	}
	v.await("election while the gap is unknown", elected)

	v.nodes[i].dirs.All()[0].SetScrubRate(1 << 30)
	v.await("better leader", func(n *Node) bool { return !ledBy(n) && inSync(n) })
	lacking := v.nodes[i].replicas.table.Named("t", 0)
	assert.Equal(t, "gaps under repair", lacking.Damage().GapsOpen, true)
	assert.Equal(t, "elected with the gap", elected(v.nodes[i]), false)

	release()
	v.await("election after the repair", elected)
	assert.Equal(t, "has the missing batch", lacking.Log().HasBatchAt(1), true)
}

func removeSecondBatch(t *testing.T, disk vfs.FS, path string) {
	content := assert.Must(vfs.ReadFile(disk, path))
	first, rest, err := batch.Next(content)
	assert.NoError(t, err)
	_, rest, err = batch.Next(rest)
	assert.NoError(t, err)
	assert.NoError(t, vfs.WriteFileAtomic(disk, path, slices.Concat([]byte(first), rest)))
}
