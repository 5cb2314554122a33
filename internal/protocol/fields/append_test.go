// SPDX-License-Identifier: Apache-2.0

package fields

import "testing"

func TestAppendedFields(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name string
		got  []byte
		want string
	}{
		{"int16", AppendInt16([]byte("a"), -2), "a\xff\xfe"},
		{"int32", AppendInt32(nil, 258), "\x00\x00\x01\x02"},
		{"int64", AppendInt64(nil, 1<<56), "\x01\x00\x00\x00\x00\x00\x00\x00"},
		{"string", AppendString(nil, "ab"), "\x00\x02ab"},
		{"compact length of two bytes", AppendCompactLength(nil, 127), "\x80\x01"},
		{"compact bytes", AppendCompactString(nil, []byte("ab")), "\x03ab"},
		{"empty compact string", AppendCompactNullable(nil, new("")), "\x01"},
		{"null compact string", AppendCompactNullable(nil, nil), "\x00"},
	} {
		if string(c.got) != c.want {
			t.Errorf("%s is encoded as %q, want %q", c.name, c.got, c.want)
		}
	}
}
