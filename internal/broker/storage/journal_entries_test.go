// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"slices"
	"testing"

	"gregor/internal/broker/storage/journal"
)

func TestChecksumOfBatchesIsThatOfTheirBytes(t *testing.T) {
	b := slices.Concat(testBatch(1, 1, 20_000), testBatch(2, 1, 100), testBatch(3, 1, 70_000))
	if got, want := checksumOfBatches(b, true), journal.Checksum(0).Add(b); got != want {
		t.Errorf("verified batches have the checksum %#x, want %#x", got, want)
	}

	b[10_000]++
	if got, want := checksumOfBatches(b, false), journal.Checksum(0).Add(b); got != want {
		t.Errorf("damaged batches have the checksum %#x, want %#x", got, want)
	}
}
