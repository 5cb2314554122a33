// SPDX-License-Identifier: Apache-2.0

package pace

import (
	"testing"
	"time"

	"gregor/internal/testing/assert"
)

// sharedDisk is a disk with producers. Each piece waits for their commits for the time wait.
type sharedDisk struct {
	latency, wait   time.Duration
	bandwidth, load float64 // in bytes a second
}

// work moves a GiB in pieces. It returns the throughput, and how long the last piece has occupied the disk.
func (d sharedDisk) work(inHurry bool) (throughput float64, lastPiece time.Duration) {
	var sizes Background
	var bytes int64
	var elapsed time.Duration
	for bytes < 1<<30 {
		n := sizes.PieceBytes(inHurry)
		lastPiece = d.latency + time.Duration(float64(n)/d.bandwidth*float64(time.Second))
		bytes, elapsed = bytes+n, elapsed+d.wait+lastPiece
		piece := BackgroundPiece{Transfer: Transfer{n, lastPiece}, Waited: d.wait, Appended: int64(d.load * elapsed.Seconds())}
		sizes.NotePiece(time.Unix(0, 0).Add(elapsed), piece, Latency(d.latency))
	}
	return float64(bytes) / elapsed.Seconds(), lastPiece
}

func TestBackgroundPiecesAreShortAndNeverStarve(t *testing.T) {
	t.Parallel()
	const ms = time.Millisecond
	for _, c := range []struct {
		name            string
		disk            sharedDisk
		inHurry         bool
		leastThroughput float64
		longestPiece    time.Duration
	}{
		{"a volume with a small load", sharedDisk{ms, ms, 125e6, 1e6}, false, 80e6, 6 * ms},
		{"a volume that producers fill by a third", sharedDisk{ms, 9 * ms, 125e6, 40e6}, false, 75e6, 22 * ms},
		{"a volume that producers fill by half", sharedDisk{ms, 30 * ms, 125e6, 60e6}, false, 95e6, 140 * ms},
		{"a volume at its limit", sharedDisk{ms, 400 * ms, 125e6, 100e6}, false, 25e6, 140 * ms},
		{"an idle volume", sharedDisk{ms, 0, 125e6, 0}, true, 125e6 / 1.1, 26 * ms},
		{"an idle hard disk", sharedDisk{8 * ms, 0, 150e6, 0}, true, 150e6 / 1.1, 125 * ms},
		{"a fast disk with a small load", sharedDisk{ms / 10, ms / 5, 2e9, 1e6}, false, 2e9 / 1.1, 6 * ms},
	} {
		throughput, piece := c.disk.work(c.inHurry)
		if throughput < c.leastThroughput || piece > c.longestPiece {
			t.Errorf("%s: %.3g bytes a second in pieces of %v, want at least %.3g and at most %v",
				c.name, throughput, piece, c.leastThroughput, c.longestPiece)
		}
	}
}

func TestOneQuickPieceOnlyDoublesTheSize(t *testing.T) {
	var sizes Background
	sizes.NotePiece(time.Unix(0, 0), BackgroundPiece{Transfer: Transfer{Bytes: LeastBackgroundPiece}, Appended: 1 << 40}, 0)
	assert.Equal(t, "the next piece", sizes.PieceBytes(false), 2*LeastBackgroundPiece)

	sizes.NotePiece(time.Unix(1, 0), BackgroundPiece{Transfer: Transfer{Bytes: 1 << 20}, Appended: 1 << 40}, Latency(time.Millisecond))
	assert.Equal(t, "the piece after one that was written already", sizes.PieceBytes(false), 2*LeastBackgroundPiece)
}
