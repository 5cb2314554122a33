// SPDX-License-Identifier: Apache-2.0

package serde

import "testing"

func TestDecodedBytesAreIndependent(t *testing.T) {
	var memory block
	decode := func(b []byte) (v []byte, err error) {
		err = memory.decodeBytes(b, &v)
		return v, err
	}
	input := []byte("ab")
	first, _ := decode(input)
	second, _ := decode(input)
	input[0], first = 'x', append(first, 'c')
	if string(first) != "abc" || string(second) != "ab" {
		t.Errorf("got %q and %q", first, second)
	}
	if empty, _ := decode([]byte{}); empty == nil {
		t.Error("an empty value became null")
	}
	if n := testing.AllocsPerRun(100, func() { first, _ = decode(input) }); n != 0 {
		t.Errorf("%v allocations for a value", n)
	}
}
