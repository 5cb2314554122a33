// SPDX-License-Identifier: Apache-2.0

package fields

import (
	"encoding/binary"
	"testing"
)

func sample() []byte {
	b := []byte{7, 0xff, 0xfe, 0xff, 0xff, 0xff, 0xfd, 0, 0, 0, 0, 0, 0, 1, 0}
	b = append(b, "0123456789abcdef"...)
	b = binary.AppendUvarint(b, 300)
	b = binary.AppendVarint(b, -300)
	return append(AppendBytes(b, "hi"), 3, 9, 9, 9)
}

func read(r *Reader) (all [9]any) {
	all = [9]any{r.Byte(), r.Int16(), r.Int32(), r.Int64(), r.UUID(), r.Uvarint(), r.Varint(), r.Text()}
	n := r.Elements(r.Uvarint(), 1)
	for range n {
		r.Byte()
	}
	all[8] = n
	return all
}

func TestReader(t *testing.T) {
	t.Parallel()
	r := Reader{B: sample()}
	want := [9]any{byte(7), int16(-2), int32(-3), int64(256), [16]byte([]byte("0123456789abcdef")), uint64(300), int64(-300), "hi", 3}
	if got := read(&r); got != want || !r.Whole() {
		t.Errorf("read %v, want %v, whole %v", got, want, r.Whole())
	}
}

// Wherever the bytes end, the reader says so and returns zeros from there on.
func TestReaderCutShort(t *testing.T) {
	t.Parallel()
	all := sample()
	for n := range all {
		r := Reader{B: all[:n]}
		read(&r)
		if !r.Bad || r.Whole() || r.Uint64() != 0 || r.Uvarint() != 0 || r.Text() != "" || r.Take(1) != nil {
			t.Errorf("%d of %d bytes: bad is %v", n, len(all), r.Bad)
		}
	}
}

func TestTags(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name  string
		b     []byte
		whole bool
		want  int32
	}{
		{"none", []byte{0}, true, 0},
		{"one unknown, one known", []byte{2, 1, 2, 9, 9, 7, 4, 0, 0, 1, 0}, true, 256},
		{"the known one is too short", []byte{1, 7, 2, 0, 0}, false, 0},
		{"cut short", []byte{1, 1, 5, 9}, false, 0},
		{"number of six bytes", []byte{0x80, 0x80, 0x80, 0x80, 0x80, 0}, false, 0},
		{"number above an int32", []byte{0xff, 0xff, 0xff, 0xff, 0x0f}, false, 0},
	} {
		var got int32
		r := Reader{B: c.b}
		r.Tags(func(tag int, content *Reader) {
			if tag == 7 {
				got = content.Int32()
			}
		})
		if r.Whole() != c.whole || got != c.want {
			t.Errorf("%s: read %d, want %d, whole is %v", c.name, got, c.want, r.Whole())
		}
	}
}

func TestReaderLimits(t *testing.T) {
	t.Parallel()
	long := binary.AppendUvarint(nil, 1<<63)
	for name, f := range map[string]func(r *Reader){
		"negative length": func(r *Reader) { r.Take(-1) },
		"number":          func(r *Reader) { r.UvarintUpTo(4) },
		"text":            func(r *Reader) { r.BytesUpTo(4) },
		"list":            func(r *Reader) { r.Elements(5, 2) },
		"endless varint": func(r *Reader) {
			r.B = []byte{0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff}
			r.Varint()
		},
		"huge length": func(r *Reader) { r.B = long; r.Bytes() },
	} {
		r := Reader{B: []byte("\x05hello")}
		f(&r)
		if !r.Bad {
			t.Errorf("%s: accepted", name)
		}
	}
}
