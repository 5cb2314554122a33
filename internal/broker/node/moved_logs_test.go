// SPDX-License-Identifier: Apache-2.0

package node

import (
	"errors"
	"fmt"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
)

func TestLastStopOfAMissingDirectoryIsRemembered(t *testing.T) {
	t.Parallel()
	stop := func(v *voters) { v.stopNode(0) }
	kill := func(v *voters) { v.disks[0].(*vfs.Mem).Kill(); v.kill(0) }
	failAndStop := func(v *voters) {
		assert.NoError(v.t, v.disks[0].Remove("/more/meta.properties"))
		await.True(v.t, "the directory fails", func() bool { return len(v.nodes[0].dirs.Offline()) == 1 })
		_ = v.nodes[0].Close(v.t.Context()) // The failed directory cannot be closed.
		v.nodes[0] = nil
	}
	for _, c := range []struct {
		name        string
		last, later func(*voters)
		isUnclean   bool
	}{
		{"clean stop", stop, kill, false},
		{"kill", kill, stop, true},
		{"failure of the disk", failAndStop, stop, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			v := twoDisks(t)
			id := v.nodes[0].dirs.Hosting()[1].ID()
			c.last(v)
			unmount(t, v.disks[0], "/more")
			for range 2 {
				v.startWhole(0)
				assert.Equal(t, "stopped uncleanly", v.nodes[0].dirs.StoppedUncleanly(id), c.isUnclean)
				c.later(v)
			}
		})
	}
}

func TestMetaPropertiesAloneDoesNotLetAMovedLogLead(t *testing.T) {
	t.Parallel()
	for _, wasUsed := range []bool{false, true} {
		t.Run(fmt.Sprint("the new disk was used: ", wasUsed), func(t *testing.T) {
			t.Parallel()
			v, _ := twoBrokers(t)
			disk := v.disks[2]
			unmount(t, disk, "/data")
			v.startWhole(1)
			v.startWhole(2)
			v.stopNode(2)
			assert.NoError(t, disk.RemoveAll("/data/__cluster_metadata-0")) // The metadata log would refuse another directory id.
			if !wasUsed {
				assert.NoError(t, errors.Join(disk.RemoveAll("/data"), disk.MkdirAll("/data")))
			}
			for _, name := range []string{"t-0", "meta.properties"} {
				assert.NoError(t, disk.Rename("/data-volume/"+name, "/data/"+name))
			}

			v.startWhole(2)
			assert.Equal(t, "older copies", len(v.nodes[2].replicas.table.OutdatedDirs()), 1)
			assert.Equal(t, "the leader", v.nodes[2].Image().Partition("t", 0).Leader, meta.NoLeader)
		})
	}
}
