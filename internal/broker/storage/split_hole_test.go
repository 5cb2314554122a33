// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"errors"
	"fmt"
	"math"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage/missing"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

func fillHoleFrom(source []batch.View) Fill {
	return func(h Hole, add func(batch.View) error) (bool, error) {
		for _, v := range source {
			if v.BaseOffset() < h.First || v.BaseOffset() >= h.Next {
				continue
			}
			if err := add(v); err != nil {
				return false, err
			}
		}
		return true, nil
	}
}

func TestAHoleOfManySegmentsIsRepairedInParts(t *testing.T) {
	t.Parallel()
	for _, compact := range []bool{false, true} {
		for _, losesPower := range []bool{false, true} {
			what := fmt.Sprintf("(compacted: %t, power cuts: %t)", compact, losesPower)
			mem, c := vfs.NewMem(), LogConfig{Durable: true, Compact: compact, FileDeleteDelay: -1}.WithDefaults()
			d, _, all := producedLog(t, mem, c)
			assert.NoError(t, errors.Join(d.Close(), mem.Remove("/data/t-0/00000000000000000000.log")))

			d, l := openOne(t, mem, c)
			for first := int64(0); first < 36; first += 15 {
				assert.Equal(t, "holes "+what, find(t, l), [][2]int64{{first, 36}})
				assert.NoError(t, l.NoteHoles(assert.Must(l.Holes())))
				l.repairs.maxBytes = 5 * int64(len(all[0]))
				filled := assert.Must(l.Repair(first, fillHoleFrom(all)))
				assert.Equal(t, "the end of what was repaired "+what, filled[0].Next, min(first+15, 36))
				assert.Equal(t, "damaged "+what, l.Damaged(), first+15 < 36)

				if losesPower {
					mem = mem.CrashClone(func(int64) int64 { return 0 })
					d.Abandon()
					d, l = openOne(t, mem, c)
					l.RecallDamage()
				}
			}
			assert.Equal(t, "holes at the end "+what, len(find(t, l)), 0)
			l.sameBatches(t, all)
			d.Abandon()
		}
	}
}

func TestARepairKeepsTheOffsetsOfASegmentWithinItsIndex(t *testing.T) {
	t.Parallel()
	mem, c := vfs.NewMem(), LogConfig{Durable: true, Compact: true, FileDeleteDelay: -1}.WithDefaults()
	d, l := openOne(t, mem, c)
	source := []batch.View{missing.NewLosslessFiller(0, math.MaxInt32), missing.NewLosslessFiller(math.MaxInt32, 10)}
	for _, v := range source {
		v.SetLeaderEpoch(0)
		assert.Must(l.Append(v, Append{Origin: Replication}))
	}
	assert.NoError(t, errors.Join(l.Flush(), d.Close()))
	for _, v := range source {
		assert.NoError(t, mem.Remove(fmt.Sprintf("/data/t-0/%020d.log", v.BaseOffset())))
	}

	d, l = openOne(t, mem, c)
	defer d.Abandon()
	for _, v := range source {
		holes := assert.Must(l.Holes())
		assert.Equal(t, "the first damaged offset", holes[0].First, v.BaseOffset())
		assert.Must(l.Repair(holes[0].Segment, fillHoleFrom(source)))
	}
	assert.Equal(t, "holes at the end", len(assert.Must(l.Holes())), 0)
}
