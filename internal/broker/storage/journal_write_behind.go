// SPDX-License-Identifier: Apache-2.0

package storage

import "gregor/internal/broker/storage/segment"

// A checkpoint that wrote tens of megabytes at once would delay the commits behind it for as long. So the
// checkpointer has the system write journalled records steadily, in pieces that are large enough to be cheap,
// and a checkpoint finds little left to write.
const (
	unwrittenPerFile = 128 << 10
	unwrittenMax     = 16 << 20
	writeBehindStep  = 256 << 10
)

// heldFiles are the segments that live entries describe. They stay open, because the system reports a failed
// write-back only to a file that was open. The zero value is empty.
type heldFiles struct {
	unwritten map[*segment.Handle]int64 // bytes whose write-back was not started; the handles are retained
	total     int64
	queue     []*segment.Handle // those with such bytes, the oldest first
}

func (f *heldFiles) add(h *segment.Handle, bytes int64) {
	before, held := f.unwritten[h]
	if !held {
		h.Retain()
	}
	if before == 0 && bytes > 0 {
		f.queue = append(f.queue, h)
	}
	if f.unwritten == nil {
		f.unwritten = map[*segment.Handle]int64{}
	}
	f.unwritten[h] = before + bytes
	f.total += bytes
}

// excess returns how many of the unwritten bytes should be written now.
func (f *heldFiles) excess() int64 {
	return f.total - min(int64(len(f.unwritten))*unwrittenPerFile, unwrittenMax)
}

// takeExcess returns the files to write now.
func (f *heldFiles) takeExcess() []*segment.Handle {
	n := 0
	for ; f.excess() > 0; n++ {
		f.total -= f.unwritten[f.queue[n]]
		f.unwritten[f.queue[n]] = 0
	}
	taken := f.queue[:n:n]
	f.queue = f.queue[n:]
	return taken
}

func (f *heldFiles) release() {
	for h := range f.unwritten {
		h.Release()
	}
	*f = heldFiles{}
}

// writeBehind starts the write-backs that are due. Only the checkpointer calls it, so the files stay held.
func (k *dirJournal) writeBehind() {
	k.mu.Lock()
	due := k.live.files.takeExcess()
	k.mu.Unlock()
	for _, h := range due {
		h.WriteBack()
	}
}
