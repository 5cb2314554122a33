// SPDX-License-Identifier: Apache-2.0

package bytesize

import (
	"math"
	"testing"
)

func TestText(t *testing.T) {
	for bytes, want := range map[int64]string{
		-1: "-1 B", 0: "0 B", 1023: "1023 B", 1024: "1 KiB", 1536: "1.5 KiB", 1<<20 - 52: "1023.9 KiB", 1<<20 - 1: "1 MiB",
		100 << 20: "100 MiB", 500e9: "465.7 GiB", math.MaxInt64: "8 EiB",
	} {
		if got := Text(bytes); got != want {
			t.Errorf("%d bytes: got %q, want %q", bytes, got, want)
		}
	}
}
