// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"bytes"
	"hash/crc32"
	"testing"
)

// FuzzPoint changes the header too, which FuzzDecode keeps. What is read must be written so that it is read the same, since
// points are copied between stores.
func FuzzPoint(f *testing.F) {
	object := examplePoint().Encode()
	f.Add(bytes.TrimRight(object[:HeaderSize-crc32.Size], "\x00"), object[HeaderSize:len(object)-crc32.Size])

	f.Fuzz(func(t *testing.T, header, content []byte) {
		b := make([]byte, HeaderSize-crc32.Size)
		copy(b, header)
		p, err := Decode(appendChecksum(append(appendChecksum(b), content...)))
		if err != nil {
			return
		}

		written := p.Encode()
		again, err := Decode(written)
		if err != nil || again.Header != p.Header || !bytes.Equal(again.Encode(), written) {
			t.Fatalf("%+v is read back as %+v, %v", p, again, err)
		}
	})
}
