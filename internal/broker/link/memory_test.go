// SPDX-License-Identifier: Apache-2.0

package link

import "testing"

func TestWorkersDivideTheShare(t *testing.T) {
	t.Parallel()
	const share = 12 << 20
	for workers, want := range map[int64]int64{1: fetchBytes, 3: 4 << 20, 12: 1 << 20, 1000: 256 << 10} {
		if got := fetchSize(share, workers); got != want {
			t.Errorf("each of %d workers fetches %d bytes, want %d", workers, got, want)
		}
	}
}
