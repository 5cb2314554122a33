// SPDX-License-Identifier: Apache-2.0

package offsets

import (
	"bytes"
	"encoding/binary"
	"errors"
)

// A Java worker's file is one serialised HashMap<byte[], byte[]> (Kafka: storage/FileOffsetBackingStore.java).
// Its class descriptions never vary, so they are matched as bytes and no other class is accepted.
const (
	javaMagic      = "\xac\xed\x00\x05"
	javaHashMap    = "sr\x00\x11java.util.HashMap\x05\x07\xda\xc1\xc3\x16\x60\xd1\x03\x00\x02F\x00\x0aloadFactorI\x00\x09thresholdxp"
	javaFirstArray = "ur\x00\x02[B\xac\xf3\x17\xf8\x06\x08\x54\xe0\x02\x00\x00xp"
	javaLaterArray = "uq\x00\x7e\x00\x02"
	javaNull       = "p"
	javaReference  = "q"
	javaEnd        = "x"

	javaFirstArrayHandle = 0x7e0003 // after the map's class, the map and the arrays' class
)

type javaReader struct {
	rest    []byte
	arrays  [][]byte
	damaged bool
}

// Differs from Kafka: a truncated file is an error. Kafka starts from nothing and sends all data again.
func parseJava(data []byte) ([]Entry, error) {
	r := javaReader{rest: data}
	r.damaged = !r.skip(javaMagic + javaHashMap)
	r.take(4 + 4 + 2 + 4) // These are the load factor, the threshold, the block header and the buckets.
	var entries []Entry
	for n := r.number(); n > 0 && !r.damaged; n-- {
		entries = append(entries, Entry{Key: r.array(), Value: r.array()})
	}
	if r.damaged || !r.skip(javaEnd) {
		return nil, errors.New("it is in Java's serialisation format, but truncated or not a map of offsets")
	}
	return entries, nil
}

func (r *javaReader) array() []byte {
	switch {
	case r.skip(javaNull):
		return nil
	case r.skip(javaFirstArray) || r.skip(javaLaterArray):
		array := r.take(r.number())
		r.arrays = append(r.arrays, array)
		return array
	case r.skip(javaReference):
		if i := r.number() - javaFirstArrayHandle; i >= 0 && i < int64(len(r.arrays)) {
			return r.arrays[i]
		}
	}
	r.damaged = true
	return nil
}

func (r *javaReader) skip(prefix string) (found bool) {
	r.rest, found = bytes.CutPrefix(r.rest, []byte(prefix))
	return found
}

func (r *javaReader) take(n int64) (b []byte) {
	if n > int64(len(r.rest)) {
		r.damaged = true
		return nil
	}
	b, r.rest = r.rest[:n], r.rest[n:]
	return b
}

func (r *javaReader) number() int64 {
	if b := r.take(4); b != nil {
		return int64(binary.BigEndian.Uint32(b))
	}
	return 0
}
