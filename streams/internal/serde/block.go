// SPDX-License-Identifier: Apache-2.0

package serde

import (
	"bytes"
	"unsafe"
)

const blockSize = 4096

// block copies short values into shared memory, which spares an allocation for each.
type block struct {
	memory []byte
	used   int // the block never changes the bytes before it
}

func (s *block) clone(b []byte) []byte {
	if len(b) == 0 || len(b) > blockSize/4 {
		return bytes.Clone(b)
	}
	if len(s.memory)-s.used < len(b) {
		*s = block{memory: make([]byte, blockSize)}
	}
	from := s.used
	s.used += copy(s.memory[from:], b)
	return s.memory[from:s.used:s.used]
}

func (s *block) decodeString(b []byte, into Ref) error {
	*into.(*string) = unsafe.String(unsafe.SliceData(s.clone(b)), len(b))
	return nil
}

func (s *block) decodeBytes(b []byte, into Ref) error {
	*into.(*[]byte) = s.clone(b)
	return nil
}
