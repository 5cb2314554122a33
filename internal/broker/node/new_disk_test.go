// SPDX-License-Identifier: Apache-2.0

package node

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/internal/testing/seeds"
)

const replicatedPartitions = 8

// smallDisk reports a size for /data, against which only the records of the topic t count.
type smallDisk struct {
	vfs.FS
	total int64
}

func (d smallDisk) Usage(dir string) (vfs.Usage, error) {
	if dir != "/data" {
		return d.FS.Usage(dir)
	}
	usage := vfs.Usage{Total: d.total, Free: d.total}
	for i := range replicatedPartitions {
		if info, err := d.Stat(fmt.Sprintf("/data/t-%d/00000000000000000000.log", i)); err == nil {
			usage.Free -= info.Size()
		}
	}
	return usage, nil
}

// replicasIn counts the replicas of the topic t in a directory.
func replicasIn(n *Node, path string) (count int) {
	for _, p := range n.replicas.table.All() {
		if log := p.Log(); p.Topic() == "t" && log != nil && log.Dir().Path() == path {
			count++
		}
	}
	return count
}

// withTooLittleRoom starts broker 2 without its second disk, which had a partition with one replica.
// The first disk has room for only some of the other replicas, and then has inFirst replicas.
func withTooLittleRoom(t *testing.T) (v *voters, inFirst int, mount func()) {
	random := seeds.Random(t)
	size := 50_000 + random.IntN(50_000)
	v = newVoters(t, 1, "broker")
	v.more = []string{"log.dirs=/data,/more", "gregor.zero.ahead.bytes=0"}
	t.Cleanup(v.close)
	v.startAllWhole()
	v.await("two brokers", func(n *Node) bool { return inService(n) == 2 })
	v.create(v.nodes[0], "scratch", 4, 1)
	v.create(v.nodes[0], "t", replicatedPartitions, 2)
	v.awaitPartitions("both in sync", isWhole)
	c := client(t, v.nodes[0], kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
	for i := range int32(replicatedPartitions) {
		assert.NoError(t, c.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Partition: i, Value: make([]byte, size)}).FirstErr())
	}
	v.writeToEach(v.nodes[0])

	inFirst = replicasIn(v.nodes[1], "/data") + 1 + random.IntN(2)
	v.stopNode(1)
	mount = unmount(t, v.disks[1], "/more")
	v.disks[1] = vfs.NewFaulty(smallDisk{v.disks[1], int64(inFirst*size+size/2) * 100 / 85})
	v.startWhole(1)
	await.True(t, "the copies that fit", func() bool {
		return replicasIn(v.nodes[1], "/data") >= inFirst && v.nodes[1].replicas.table.MissingDirs()[0].Copying == 0
	})

	assert.Equal(t, "replicas on the first disk", replicasIn(v.nodes[1], "/data"), inFirst)
	assert.Equal(t, "the files at the awaited path", len(assert.Must(v.disks[1].List("/more"))), 0)
	await.True(t, "the log names the replicas", func() bool { return strings.Contains(v.log.String(), `names="[t-`) })
	return v, inFirst, mount
}

func TestReplicasOfAnAwaitedPathDoNotFillTheOtherDisk(t *testing.T) {
	t.Parallel()
	for name, endWait := range map[string]func(v *voters, mount func()){
		"the loss is accepted": func(v *voters, _ func()) {
			assert.NoError(v.t, v.nodes[1].replicas.acceptDirectoryLoss(v.nodes[1].replicas.table.AwaitedDirs()[0]))
		},
		"the topic that waits is deleted": func(v *voters, _ func()) {
			assert.Must(kadm.NewClient(client(v.t, v.nodes[0])).DeleteTopic(v.t.Context(), "scratch"))
		},
		"the volume is mounted": func(v *voters, mount func()) {
			v.stopNode(1)
			mount()
			v.startWhole(1)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			v, inFirst, mount := withTooLittleRoom(t)
			endWait(v, mount)
			v.awaitPartitions("both in sync", isWhole)
			assert.Equal(t, "replicas on the second disk", replicasIn(v.nodes[1], "/more"), replicatedPartitions-inFirst)

			v.stopNode(1)
			v.startWhole(1)
			assert.Equal(t, "older copies at the next start", len(v.nodes[1].replicas.table.OutdatedDirs()), 0)
			assert.Equal(t, "awaited at the next start", v.nodes[1].replicas.table.AwaitedDirs(), []meta.UUID(nil))
			assert.Equal(t, "the stop was clean", v.nodes[1].dirs.CleanShutdownEpoch() > 0, true)
			checkEnds(t, v.nodes[1], slices.Repeat([]int64{2}, replicatedPartitions)...)
		})
	}
}

func TestTopicWithUncleanElectionsKeepsItsMovedLogs(t *testing.T) {
	t.Parallel()
	v := twoDisks(t)
	v.stopNode(0)
	assert.NoError(t, v.disks[0].Remove("/more/meta.properties"))
	v.startWhole(0, "unclean.leader.election.enable=true")
	v.awaitPartitions("leaders", isWhole)
	checkEnds(t, v.nodes[0], 1, 1, 1)
	assert.Equal(t, "the logs are called lost", strings.Contains(v.log.String(), givenUp), false)
}
