// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/testing/assert"
)

func TestOpenComparesOnlyTheFirstEmptyLogsWithTheirFiles(t *testing.T) {
	t.Parallel()
	disk := vfs.NewFaulty(vfs.NewMem())
	openAll := func() (d *Dir, last *Log) {
		d = openTestDir(t, disk, "/data", Events{})
		d.logs.compared.Store(comparedAtOpen - 3)
		for i := range int32(6) {
			last = assert.Must(d.Open(Name{"t", i}, testID, LogConfig{Create: true}.WithDefaults()))
		}
		return d, last
	}
	d, _ := openAll()
	assert.NoError(t, d.Close())
	assert.NoError(t, vfs.WriteFileAtomic(disk, "/data/t-5/00000000000000000000.log", testBatch(4, simNow, 10)))

	var listed atomic.Int64
	disk.Add(vfs.Rule{Ops: vfs.OpList, Path: "t-*", Before: func(vfs.Call) { listed.Add(1) }})
	d, last := openAll()
	defer d.Abandon()
	assert.Equal(t, "the folders that were read", listed.Load(), 3)
	assert.NoError(t, last.CompareWithFiles())
	assert.Equal(t, "the end after the comparison", last.End(), 4)
}

func TestAPowerCutWhileAFolderIsRecreatedKeepsTheOffsets(t *testing.T) {
	t.Parallel()
	mem := vfs.NewMem()
	d, l := openOne(t, mem, smallSegments)
	for _, v := range wholeLog(t) {
		assert.Must(l.Append(bytes.Clone(v), Append{Origin: Replication}))
	}
	assert.NoError(t, d.Close())
	assert.NoError(t, mem.RemoveAll("/data/t-0"))
	assert.NoError(t, mem.SyncDir("/data"))

	start := func(what string, disk vfs.FS) {
		d := openTestDir(t, disk, "/data", Events{})
		defer d.Abandon()
		if !d.HasLog(l.name) {
			assert.NoError(t, d.RecreateFolder(l.name, testID))
		}
		l := assert.Must(d.Open(l.name, testID, smallSegments))
		assert.Equal(t, what+": the holes", find(t, l), [][2]int64{{0, 40}})
		assert.Equal(t, what+": the end", l.End(), 40)
	}

	var mu sync.Mutex
	var disks []*vfs.Mem
	rng, faulty := rand.New(rand.NewPCG(1, 2)), vfs.NewFaulty(mem)
	faulty.Add(vfs.Rule{Ops: vfs.AnyChange, Before: func(vfs.Call) {
		mu.Lock()
		defer mu.Unlock()
		disks = append(disks, mem.CrashClone(rng.Int64N))
	}})
	start("the first start", faulty)
	for i, disk := range disks {
		start(fmt.Sprintf("power cut %d of %d", i, len(disks)), disk)
	}
}
