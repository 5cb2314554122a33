// SPDX-License-Identifier: Apache-2.0

package dump

import (
	"hash/crc32"
	"testing"
)

func TestSnapshots(t *testing.T) {
	t.Parallel()
	file := func(version int16, body []byte) []byte {
		return bigEndian(t, version, crc32.Checksum(body, crc32.MakeTable(crc32.Castagnoli)), body)
	}
	// The last batch has three records, and its sequence numbers wrap.
	body := bigEndian(t, int32(1), int64(7), int16(2), int32(0), int64(99), int32(2), int64(10), int32(3), int64(97))
	flipped := file(1, body)
	flipped[len(flipped)-1] ^= 1
	for want, content := range map[string][]byte{
		"producerId: 7 producerEpoch: 2 coordinatorEpoch: 3 currentTxnFirstOffset: OptionalLong[97] lastTimestamp: 10 " +
			"firstSequence: 2147483646 lastSequence: 0 lastOffset: 99 offsetDelta: 2 timestamp: 10\n": file(1, body),
		"Snapshot FILE is corrupt: the file is too short\n":                         file(1, nil),
		"Snapshot FILE is corrupt: unknown version 2\n":                             file(2, body),
		"Snapshot FILE is corrupt: the checksum is wrong (the file is corrupted)\n": flipped,
	} {
		if got := dumped(t, Options{}, nil, ".snapshot", content); got != want {
			t.Errorf("printed %q, want %q", got, want)
		}
	}
}
