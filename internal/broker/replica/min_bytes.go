// SPDX-License-Identifier: Apache-2.0

package replica

// A fetch names a minimum of bytes, and waits until it has them. It is not enough to compare the minimum with what was read,
// because a read has only whole batches and ends with its segment. With a minimum and a limit of 1 MiB each and batches of
// 16,000 bytes, a read has 1,040,000 bytes however long the backlog is, and every fetch would wait for its whole time.
//
// So consumers, followers and share consumers follow these rules:
//
//  1. A fetch that has records is answered at once if it leaves readable records behind, or has reached the limit of a
//     partition (Tally).
//  2. A fetch without records waits, even if there are records that it cannot get now. Its client would ask again at once.
//  3. A waiting fetch ends when the missing bytes have become readable (append_sizes.go), or when they reach the limit of
//     one partition (Room).
//
// Differs from Kafka, which fills a limit with a part of a batch, and waits if the minimum exceeds the limits of the partitions.

// Tally adds up the reads of one fetch, and decides whether the fetch waits. The zero value has no reads.
type Tally struct {
	// Bytes is the size of the records that were read.
	Bytes int
	// isFull is set once a partition has more than the response can take, or just as much.
	isFull bool
}

// Add counts a read from an offset. limit is the fetch's limit of bytes for that partition.
func (t *Tally) Add(r *Read, from int64, limit int) {
	n := r.Slice.N
	if n == 0 {
		t.isFull = t.isFull || r.PassedOver(from)
		return
	}

	t.Bytes += n
	// No append wakes a fetch that has the end of a downloaded chunk, so a cold read never waits.
	t.isFull = t.isFull || r.Slice.Next < r.Bound || n >= limit || r.Cold || r.Shortened
}

// Missing returns the bytes for which a fetch with this minimum waits, or 0 if it is answered now.
func (t *Tally) Missing(minBytes int) int {
	if t.isFull && t.Bytes > 0 {
		return 0
	}
	return max(0, minBytes-t.Bytes)
}

// PassedOver tells whether a read from an offset has got no records, although the partition has some at hand.
func (r *Read) PassedOver(from int64) bool {
	heldBack := r.Diverging != nil || r.Nearer != nil || r.Pending != nil || r.Rest > 0
	return r.Slice.N == 0 && r.Bound > from && !heldBack
}

// Room is the number of bytes that a waiting fetch can still take from one partition. With the zero value, any byte ends the wait.
type Room int32

// Fill takes new bytes from the room, and returns what to tell the fetch's Waker.
func (r *Room) Fill(newBytes int) int {
	if newBytes == 0 || newBytes < int(*r) {
		*r -= Room(newBytes)
		return newBytes
	}
	*r = 0
	return ManyBytes
}
