// SPDX-License-Identifier: Apache-2.0

package format

import "gregor/internal/protocol/fields"

// AppendUnmatched appends the values of one side of an outer join that wait for
// a partner: a list (ListValueStore) of values, each after its side (LeftOrRightValue).
func AppendUnmatched(dst []byte, side byte, values [][]byte) []byte {
	const variableSizes = 1
	dst = fields.AppendInt32(append(dst, variableSizes), int32(len(values)))
	for _, v := range values {
		dst = append(append(fields.AppendInt32(dst, int32(1+len(v))), side), v...)
	}
	return dst
}

// ParseUnmatched returns values that point into b. Nil is the empty list.
func ParseUnmatched(b []byte) (values [][]byte, err error) {
	if b == nil {
		return nil, nil
	}
	r := newReader(b)
	r.Byte()
	for n := r.Int32(); n > 0; n-- {
		v := r.sized()
		if len(v) == 0 {
			return nil, ErrMalformed
		}
		values = append(values, v[1:])
	}
	return values, r.err()
}
