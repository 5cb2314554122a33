// SPDX-License-Identifier: Apache-2.0

package logdirs

import (
	"cmp"
	"slices"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage"
	"gregor/internal/diagnose"
)

// spareShare is the share of a disk that copies leave free beyond the limit of disk_nearly_full.
// The size of a log does not include its indexes, the journal, or what arrives during the copy.
const spareShare = 0.05

// Copy is a replica that waits for room, with the size of its leader's log.
type Copy struct {
	Name  storage.Name
	Bytes int64
}

// PlaceCopies returns the index of a disk for each copy that fits without making the disk nearly
// full. The smallest copies come first, so that most partitions get their replica back.
//
// underWay is what other replicas have yet to fetch. Directories may share a file system, so these
// bytes and each placed copy count against all disks. A later call finds the room that this leaves.
//
// For example, a disk of 1,000 GB has 350 GB free and must keep 150 GB. With 50 GB under way, it
// takes copies of 40 GB and 100 GB, and a copy of 120 GB waits.
func PlaceCopies(copies []Copy, disks []vfs.Usage, underWay int64) map[storage.Name]int {
	placed, counts := map[storage.Name]int{}, make([]int, len(disks))
	for _, c := range slices.SortedStableFunc(slices.Values(copies), func(a, b Copy) int { return cmp.Compare(a.Bytes, b.Bytes) }) {
		best := -1
		for i, disk := range disks {
			keptFree := int64((diagnose.LowFreeShare + spareShare) * float64(disk.Total))
			fits := !disk.NoInodes && disk.Free-underWay-c.Bytes > keptFree
			if fits && (best < 0 || counts[i] < counts[best]) {
				best = i
			}
		}
		if best < 0 {
			break
		}

		placed[c.Name] = best
		counts[best]++
		underWay += c.Bytes
	}
	return placed
}
