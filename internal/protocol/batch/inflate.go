// SPDX-License-Identifier: Apache-2.0

package batch

import (
	"errors"
	"math"
	"runtime"
	"sync"
	"sync/atomic"
)

// maxPooled is the size up to which bodies are decompressed in memory; larger ones are read as a stream.
const maxPooled = 4 << 20

// A goroutine holds one of the slots while it decompresses a body to check it. So the memory for that depends on the
// number of processors, not of clients, and the pooled zstd decoders suffice. The slots are mutexes because a channel or
// a condition variable cannot be shared by testing/synctest bubbles.
var (
	slots    = make([]sync.Mutex, 2*runtime.GOMAXPROCS(0))
	nextSlot atomic.Uint32
	inflated = sync.Pool{New: func() any { return new([]byte) }}
)

func lockSlot() *sync.Mutex {
	for i := range slots {
		if slots[i].TryLock() {
			return &slots[i]
		}
	}
	slot := &slots[nextSlot.Add(1)%uint32(len(slots))]
	slot.Lock()
	return slot
}

// errNeedsStream means that a body is too large for a pooled buffer, but may be within the limit.
var errNeedsStream = errors.New("batch: the body must be read as a stream")

// withBody calls use with the decompressed body of a compressed batch. The body is valid only during the call.
func withBody(v View, limit int, use func(body []byte) error) error {
	defer lockSlot().Unlock()
	buf := inflated.Get().(*[]byte)
	defer inflated.Put(buf)

	body, err := decompressStrictly(v.Attributes().Codec(), (*buf)[:0], v.Records(), min(limit, maxPooled))
	*buf = body
	if errors.Is(err, ErrTooLarge) && limit > maxPooled {
		return errNeedsStream
	}
	if err != nil {
		return err
	}
	return use(body)
}

// CheckRecords reads the records of a stored batch in bounded memory, and returns their largest timestamp, which the header
// may misstate. An error means that consumers cannot read them, except for ErrTooLarge, which leaves that unknown.
func (v View) CheckRecords() (maxTimestamp int64, err error) {
	rules := Rules{LogAppendTime: true, MaxInflated: math.MaxInt32} // These accept any timestamp.
	var w walked
	read := func(body []byte) (err error) {
		w, err = walk(body, v.Count(), v.BaseTimestamp(), &rules)
		return err
	}
	if v.Attributes().Codec() == None || len(v.Records()) == 0 {
		err = read(v.Records())
	} else {
		err = withBody(v, rules.MaxInflated, read)
	}
	if errors.Is(err, errNeedsStream) {
		largeBatch.Lock()
		defer largeBatch.Unlock()
		w, err = walkLarge(v, &rules)
	}

	if err != nil || v.Count() == 0 || v.Attributes().LogAppendTime() {
		return v.MaxTimestamp(), err
	}
	return w.maxTimestamp, nil
}

// MayMisstateTime tells whether the header is of the kind whose largest timestamp a broker may have stored unchecked.
func (v View) MayMisstateTime() bool {
	return v.Attributes().Codec() != None && !v.Attributes().LogAppendTime()
}
