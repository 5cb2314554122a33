// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"bytes"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
)

// staleLeader returns a cluster in which node 1 has 10 records, and node 2, on disk, has those and
// five more that it has committed alone. It is called within a bubble of synctest.
func staleLeader(t *testing.T, disk vfs.FS) (c *cluster, tail []byte) {
	t.Helper()
	c = newCluster(t, 1)
	c.start(2, disk)
	c.topic(1, "t", 1, nil)
	if _, err := c.produce(c.member(1), "t", records(t, 0, 10)); err != nil {
		t.Fatal(err)
	}
	c.same("t", 10)
	p := c.member(2).table.Named("t", 0)
	shared := len(rawLog(t, p))
	c.link(1, 2, false)
	c.elect(1, 2, 2)
	if _, err := c.produce(c.member(2), "t", records(t, 10, 5)); err != nil {
		t.Fatal(err)
	}
	return c, rawLog(t, p)[shared:]
}

func TestCommittedRecordsAreKeptBeforeATruncation(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewFaulty(vfs.NewMem())
		c, tail := staleLeader(t, disk)
		defer c.close()
		p := c.member(2).table.Named("t", 0)
		if got := p.Truncated(); len(got) != 0 {
			t.Fatalf("truncated records before the election: %+v, want none", got)
		}
		disk.Limit(10)
		c.elect(1, 1, 1)
		time.Sleep(time.Second)
		if got := p.LogEnd(); got != 15 {
			t.Fatalf("without space for a copy the log ends at %d, want 15", got)
		}
		disk.Limit(-1)
		c.same("t", 10)
		c.member(2).stop(true)
		p = c.start(2, disk).table.Named("t", 0)
		kept := p.Truncated()
		if len(kept) != 1 || kept[0].First != 10 || kept[0].Next != 15 {
			t.Fatalf("truncated records = %+v, want offsets 10 to 14", kept)
		}
		if got, err := vfs.ReadFile(disk, filepath.Join(kept[0].Path, "00000000000000000010.log")); !bytes.Equal(got, tail) {
			t.Errorf("the copy has the batches %v (%v), want %v", batchesOf(got), err, batchesOf(tail))
		}
		if err := disk.RemoveAll(kept[0].Path); err != nil {
			t.Fatal(err)
		}
		if got := p.Truncated(); len(got) != 0 {
			t.Errorf("truncated records after the copy was removed: %+v, want none", got)
		}
	})
}

// A killed leader does not know that its last records were committed.
func TestUnconfirmedRecordsAreKeptWithoutAlarm(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewMem()
		c, tail := staleLeader(t, disk)
		defer c.close()
		c.member(2).stop(false)
		c.elect(1, 1, 1)
		p := c.start(2, disk).table.Named("t", 0)
		c.same("t", 10)
		if got, err := vfs.ReadFile(disk, "/d2/t-0/gregor-truncated/unconfirmed/00000000000000000010.log"); !bytes.Equal(got, tail) {
			t.Errorf("the copy has the batches %v (%v), want %v", batchesOf(got), err, batchesOf(tail))
		}
		if got := p.Truncated(); len(got) != 0 {
			t.Errorf("truncated records = %+v, want none", got)
		}
	})
}

func TestKilledFollowerKnowsWhatWasCommitted(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := idleTrio(t)
		defer c.close()
		m := c.member(2)
		m.stop(false)
		if got := c.startPaused(2, m.fs).table.Named("t", 0).Log().HighWatermark(); got != 100 {
			t.Errorf("high watermark after a kill = %d, want 100", got)
		}
	})
}
