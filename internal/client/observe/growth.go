// SPDX-License-Identifier: Apache-2.0

package observe

import "time"

const (
	// minGrowthTime is how long a disk is watched before its growth is estimated.
	minGrowthTime = time.Minute
	// growthStep is how far the window slides at a time. The window is one to two steps long, so that it spans
	// several runs of retention.
	growthStep = 10 * time.Minute
	// largeDeletion is the share of a volume whose release restarts the window.
	largeDeletion = 0.05
)

// freeSpace is a sliding window over the free space of a disk. The zero value is empty.
type freeSpace struct {
	first, next diskReading // with which the window begins now, and after its next step
	lowest      int64       // since next
}

type diskReading struct {
	at   time.Time
	free int64
}

// with adds a reading of a volume with total bytes.
func (w freeSpace) with(r diskReading, total int64) freeSpace {
	switch {
	case w.first.free <= 0 || r.free < 0 || float64(r.free-w.lowest) > largeDeletion*float64(total):
		return freeSpace{r, r, r.free}
	case r.at.Sub(w.next.at) >= growthStep:
		return freeSpace{w.next, r, r.free}
	}
	return freeSpace{w.first, w.next, min(w.lowest, r.free)}
}

// growth returns the bytes a second up to the last reading, or Unknown.
func (w freeSpace) growth(last diskReading) float64 {
	watched := last.at.Sub(w.first.at)
	if watched < minGrowthTime {
		return Unknown
	}
	return float64(max(w.first.free-last.free, 0)) / watched.Seconds()
}
