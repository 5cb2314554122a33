// SPDX-License-Identifier: Apache-2.0

package format

import "encoding/binary"

// The last byte of a change says which values it has (ChangedSerializer).
const (
	onlyOld = iota
	onlyNew
	newAndOld
)

// AppendChange appends the change of a table's entry. One of the values may be nil.
func AppendChange(dst, newValue, oldValue []byte) []byte {
	switch {
	case newValue == nil:
		return append(append(dst, oldValue...), onlyOld)
	case oldValue == nil:
		return append(append(dst, newValue...), onlyNew)
	}
	dst = append(binary.AppendVarint(dst, int64(len(newValue))), newValue...)
	return append(append(dst, oldValue...), newAndOld)
}

// ParseChange returns values that point into b.
func ParseChange(b []byte) (newValue, oldValue []byte, err error) {
	if len(b) == 0 {
		return nil, nil, ErrMalformed
	}
	switch values := b[:len(b)-1]; b[len(b)-1] {
	case onlyOld:
		return nil, values, nil
	case onlyNew:
		return values, nil, nil
	case newAndOld:
		if size, n := binary.Varint(values); n > 0 {
			r := newReader(values[n:])
			newValue = r.Take(int(size))
			return newValue, r.B, r.err()
		}
	}
	return nil, nil, ErrMalformed
}
