// SPDX-License-Identifier: Apache-2.0

package batch

import "testing"

func TestChecksRefuseExtensionsOfSnappy(t *testing.T) {
	t.Parallel()
	// The block has a literal, a copy, and a copy with the offset 0, by which S2 repeats the last offset.
	block := []byte{9, 0, 'a', 1, 1, 1, 0}
	builder := NewBuilder(Snappy)
	builder.Append(1, nil, nil)
	v, _ := builder.Bytes()
	v = append(v[:HeaderSize], block...)

	if body, err := v.Body(nil, 100); string(body) != "aaaaaaaaa" {
		t.Errorf("a stored body reads as %q, %v; want nine letters", body, err)
	}
	if err := withBody(v, 100, func([]byte) error { return nil }); err == nil {
		t.Error("a check accepts the block, want an error")
	}
}
