// SPDX-License-Identifier: Apache-2.0

package batch

import (
	"errors"
	"io"
	"math"
	"runtime"
	"sync"

	"github.com/klauspost/compress/snappy"

	"gregor/internal/base/memory"
)

// maxPooled is the size up to which bodies are decompressed in memory; larger ones are read as a stream.
const maxPooled = 4 << 20

var inflated = sync.Pool{New: func() any { return new([]byte) }}

// errNeedsStream means that a body is too large for a pooled buffer, but may be within the limit.
var errNeedsStream = errors.New("batch: the body must be read as a stream")

// withBody calls use with the decompressed body of a compressed batch. The body is valid only during the call.
func withBody(v View, limit int, use func(body []byte) error) error {
	return withDecoded(slots, v, limit, snappy.DecodeStrict, use)
}

func withDecoded(in slotSet, v View, limit int, decode snappyDecoder, use func(body []byte) error) error {
	defer in.take(maxPooled).release()
	buf := inflated.Get().(*[]byte)
	defer inflated.Put(buf)

	body, err := decompress(v.Attributes().Codec(), (*buf)[:0], v.Records(), min(limit, maxPooled), decode)
	*buf = body
	if errors.Is(err, ErrTooLarge) && limit > maxPooled {
		return errNeedsStream
	}
	if err != nil {
		return err
	}
	return use(body)
}

// WithBody calls use with the uncompressed records, which are valid only during the call. Unlike Body, it waits until the memory
// limit has room for them, so it suits work that any number of clients can cause. use must not wait, and must not call Validate,
// CheckRecords or WithBody.
func (v View) WithBody(use func(body []byte) error) error {
	if v.Attributes().Codec() == None {
		return use(v.Records())
	}
	err := withDecoded(slots, v, DefaultMaxInflated, snappy.Decode, use)
	if !errors.Is(err, errNeedsStream) {
		return err
	}

	defer largeSlots.take(largeBodyBytes).release()
	body, err := wholeBody(v, DefaultMaxInflated)
	if err != nil {
		return err
	}
	return use(body)
}

// EachInTurn is Each in the memory of WithBody, whose rules apply to fn.
func (v View) EachInTurn(fn func(Record) error) error {
	return v.WithBody(func(body []byte) error {
		r := NewReader(body, v.Count())
		for {
			rec, ok, err := r.Next()
			if err != nil || !ok {
				return err
			}
			if err := fn(rec); err != nil {
				return err
			}
		}
	})
}

// wholeBody is Body for a large body. It measures the body first, because a buffer that grows takes more than twice its size, and
// zstd would take the whole limit. One of largeSlots is held.
func wholeBody(v View, limit int) ([]byte, error) {
	codec := v.Attributes().Codec()
	if codec == Snappy {
		return v.Body(nil, limit)
	}
	in, done, err := inflater(codec, v.Records(), limit)
	if err != nil {
		return nil, err
	}
	size, err := io.Copy(io.Discard, in)
	done()
	if err != nil {
		return nil, err
	}

	if size > memory.Process().Limit()/8 {
		runtime.GC() // The former holder's body is garbage by now, and two of that size may not fit.
	}

	bound := max(int(size), 1) // Zero would mean the default bound.
	return v.Body(make([]byte, 0, Capacity(codec, bound)), bound)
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
		err = withDecoded(checkSlots, v, rules.MaxInflated, snappy.DecodeStrict, read)
	}
	if errors.Is(err, errNeedsStream) {
		defer largeCheckSlots.take(largeBodyBytes).release()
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
