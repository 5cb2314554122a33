// SPDX-License-Identifier: Apache-2.0

// Package volume emulates a cloud's block volume. A process serves one file by FUSE, with the volume's limits, and ext4 or XFS
// is on a loop device above that file. So the file system, the page cache and O_DIRECT are the kernel's own.
package volume

import (
	"fmt"
	"sync"
	"time"
)

// Profile has the limits of a volume. Reads and writes share them.
type Profile struct {
	Name                string
	BytesPerSecond      float64
	OperationsPerSecond float64
	Read, Write         time.Duration // A request takes at least this long. Any number may be under way.
	XFS                 bool          // Its file system is XFS instead of ext4.
}

// Profiles are a general-purpose volume at its base price, one with four times its limits, one with a third of its
// bandwidth, as a small machine allows, two local disks whose bandwidth is capped, and the first volume with XFS.
var Profiles = []Profile{
	{Name: "volume", BytesPerSecond: 125e6, OperationsPerSecond: 3000, Read: 600 * time.Microsecond, Write: time.Millisecond},
	{Name: "fast-volume", BytesPerSecond: 500e6, OperationsPerSecond: 12_000, Read: 600 * time.Microsecond, Write: time.Millisecond},
	{Name: "slow-volume", BytesPerSecond: 40e6, OperationsPerSecond: 3000, Read: 600 * time.Microsecond, Write: time.Millisecond},
	{Name: "throttled", BytesPerSecond: 80e6, OperationsPerSecond: 100_000},
	{Name: "fast-throttled", BytesPerSecond: 200e6, OperationsPerSecond: 100_000},
	{Name: "xfs-volume", BytesPerSecond: 125e6, OperationsPerSecond: 3000, Read: 600 * time.Microsecond, Write: time.Millisecond, XFS: true},
}

const (
	// operationBytes is the most that one operation transfers. A larger request counts as several.
	operationBytes = 256 << 10
	// Burst is the time for which unused limits are saved up.
	Burst = 50 * time.Millisecond
)

// Named returns one of Profiles.
func Named(name string) (Profile, bool) {
	for _, p := range Profiles {
		if p.Name == name {
			return p, true
		}
	}
	return Profile{}, false
}

func (p Profile) String() string {
	text := fmt.Sprintf("an emulated volume with %g MB/s, %g operations a second, %v for a read and %v for a write",
		p.BytesPerSecond/1e6, p.OperationsPerSecond, p.Read, p.Write)
	if p.XFS {
		text += ", with XFS"
	}
	return text
}

// Seconds returns the least time in which the volume can do so much work, again and again.
func (p Profile) Seconds(c Counts) float64 {
	return max((c.BytesRead+c.BytesWritten)/p.BytesPerSecond, (c.Reads+c.Writes)/p.OperationsPerSecond)
}

// budget admits requests in the order of their arrival.
type budget struct {
	profile Profile

	mu sync.Mutex
	// Each limit is used up until this time by the requests so far.
	bytesUntil, operationsUntil time.Time
}

// admit returns when a request that arrives now is complete.
func (b *budget) admit(now time.Time, bytes int, latency time.Duration) time.Time {
	b.mu.Lock()
	defer b.mu.Unlock()

	operations := max(1, (bytes+operationBytes-1)/operationBytes)
	saved := now.Add(-Burst)
	b.bytesUntil = later(b.bytesUntil, saved).Add(timeFor(bytes, b.profile.BytesPerSecond))
	b.operationsUntil = later(b.operationsUntil, saved).Add(timeFor(operations, b.profile.OperationsPerSecond))
	return later(now.Add(latency), later(b.bytesUntil, b.operationsUntil))
}

func timeFor(amount int, perSecond float64) time.Duration {
	return time.Duration(float64(amount) * float64(time.Second) / perSecond)
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
