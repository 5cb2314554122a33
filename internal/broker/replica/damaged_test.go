// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/testing/assert"
)

// damagedBesideAStoppedReplica has node 1 with damage that it knows of, and the disk of node 2, which is down and being removed.
func damagedBesideAStoppedReplica(t *testing.T) (c *cluster, undamaged vfs.FS) {
	c, disks := shapedDisks(t, []int32{1}, logShape{}, logShape{})
	c.markRemoving(2)
	flip(t, disks[1], "/d1/t-0/00000000000000000000.log", places["records"])
	r := readRequest(0, ReadUncommitted)
	r.AnyReplica = true
	leader := c.start(1, disks[1])
	time.Sleep(time.Second)
	if _, err := readVia(leader.table.Named("t", 0), r); err == nil {
		t.Fatal("the damaged batch was read")
	}
	time.Sleep(time.Second)
	return c, disks[2]
}

func TestDamageIsReportedUntilARemovedReplicaReturns(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, undamaged := damagedBesideAStoppedReplica(t)
		defer c.close()
		want := []Damaged{{Place: Place{meta.UUID{1}, 0}, Awaited: []int32{2}}}
		time.Sleep(10 * repairGone)
		assert.Equal(t, "reported while broker 2 is down", c.member(1).table.Damaged(), want)

		disk := c.member(1).fs
		c.member(1).stop(true)
		table := c.start(1, disk).table
		time.Sleep(time.Minute)
		assert.Equal(t, "reported after a restart, without a reader", table.Damaged(), want)
		assert.Equal(t, "was repaired before the return", table.Named("t", 0).WasRepaired(), false)

		c.start(2, undamaged)
		time.Sleep(time.Minute)
		damage := table.Named("t", 0).Damage()
		assert.Equal(t, "reported after its return", table.Damaged(), nil)
		assert.Equal(t, "was repaired", table.Named("t", 0).WasRepaired(), true)
		assert.Equal(t, "repaired and lost ranges", [2]int{damage.Repaired, len(damage.Lost)}, [2]int{1, 0})
		assert.Equal(t, "damage is still noted", table.Named("t", 0).Log().RecallDamage(), false)
	})
}

func TestAFullDiskDoesNotPassForDamageOnEveryReplica(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, undamaged := damagedBesideAStoppedReplica(t)
		defer c.close()
		plain := c.member(1).fs
		c.member(1).stop(true)
		c.event = func(format string, args ...any) {
			if event := fmt.Sprintf(format, args...); strings.Contains(event, "waits for []") {
				t.Errorf("%s, although broker 2 has the records", event)
			}
		}
		disk := vfs.NewFaulty(plain)
		table := c.start(1, disk).table
		time.Sleep(time.Minute)

		free := disk.Add(vfs.Rule{Ops: vfs.OpCreate, Err: syscall.ENOSPC})
		c.start(2, undamaged)
		time.Sleep(time.Minute)
		assert.Equal(t, "reported while the disk is full", table.Damaged(), []Damaged{{Place: Place{meta.UUID{1}, 0}}})
		assert.Equal(t, "the log may lack records", table.Named("t", 0).MayLackRecords(), true)

		free()
		time.Sleep(5 * time.Minute)
		assert.Equal(t, "reported with space again", table.Damaged(), nil)
		assert.Equal(t, "the repaired log may lack records", table.Named("t", 0).MayLackRecords(), false)
	})
}

func TestARepairGivesUpAnUnregisteredBroker(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, _ := damagedBesideAStoppedReplica(t)
		defer c.close()
		c.commit(func(*meta.Image) []meta.Record { return []meta.Record{meta.RemoveBrokerRecord{ID: 2}} })
		time.Sleep(2 * repairGone)
		table := c.member(1).table
		assert.Equal(t, "reported", table.Damaged(), nil)
		assert.Equal(t, "lost ranges", len(table.Named("t", 0).Damage().Lost), 1)
	})
}

func TestOnlyAnswersWithoutUseCountTowardsGivingUp(t *testing.T) {
	t.Parallel()
	p := &Partition{table: &Table{}}
	p.table.brokers.Store(&map[int32]knownBroker{2: {registered: true}, 3: {registered: true}})
	p.membership.Store(&membership{removing: []int32{2}})
	since, start := unhelpfulSince{}, time.Unix(1e9, 0)
	for _, step := range []struct {
		what      string
		id        int32
		responded bool
		after     time.Duration
		want      bool
	}{
		{"a first refusal", 2, true, 0, false},
		{"a broker that is down", 2, false, time.Hour, false},
		{"a refusal while it starts", 2, true, 2 * time.Hour, false},
		{"a minute of refusals", 2, true, 2*time.Hour + repairGone, true},
		{"a first refusal of a replica that stays", 3, true, 0, false},
		{"a later one", 3, true, time.Hour, false},
	} {
		assert.Equal(t, step.what, since.givesUp(p, step.id, step.responded, start.Add(step.after)), step.want)
	}
}
