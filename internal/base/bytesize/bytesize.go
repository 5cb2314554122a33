// SPDX-License-Identifier: Apache-2.0

// Package bytesize prints sizes for people. The function bytes in the console's lib/format.ts follows it.
package bytesize

import (
	"strconv"
	"strings"
)

// Text formats a number of bytes in binary units, as the settings and their limits use them, such as "256 MiB" or "465.7 GiB".
// It rounds to one decimal, so the result is not for programs, and does not parse back exactly.
func Text[N ~int | ~int32 | ~int64 | ~uint64](bytes N) string {
	units := [...]string{"B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"}
	n, unit := float64(bytes), 0
	for ; n >= 1023.95; unit++ { // From there on, the number would be rounded to 1024.
		n /= 1024
	}
	return strings.TrimSuffix(strconv.FormatFloat(n, 'f', 1, 64), ".0") + " " + units[unit]
}
