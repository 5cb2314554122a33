// SPDX-License-Identifier: Apache-2.0

package batch

import "encoding/binary"

// AppendSubset appends a batch with the header of v and only count of its records to dst. records
// is the concatenation of their Record.Raw, in ascending order. Like a compacted batch, the result
// keeps its range of offsets. Its largest timestamp may be that of a record that was left out.
func (v View) AppendSubset(dst []byte, codec Codec, count int, records []byte) (_ []byte, err error) {
	start := len(dst)
	dst = append(dst, v[:HeaderSize]...)
	if codec == None {
		dst = append(dst, records...)
	} else {
		dst, err = Compress(codec, DefaultLevel, dst, records)
	}
	if err != nil {
		return nil, err
	}

	subset := View(dst[start:])
	attributes := v.Attributes()&^Attributes(v.Attributes().Codec()) | Attributes(codec)
	binary.BigEndian.PutUint32(subset[8:], uint32(len(subset)-LogOverhead))
	binary.BigEndian.PutUint16(subset[21:], uint16(attributes))
	binary.BigEndian.PutUint32(subset[57:], uint32(count))
	subset.UpdateCRC()
	return dst, nil
}
