// SPDX-License-Identifier: Apache-2.0

package protobuf

import "gregor/internal/base/jsontext"

// AppendQuoted is jsontext.AppendQuoted with lower case in escapes such as \u001f, as package protojson writes them.
func AppendQuoted[T jsontext.Text](dst []byte, text T) []byte {
	start := len(dst)
	dst = jsontext.AppendQuoted(dst, text)
	if len(dst)-start < len(text)+len(`""u001f`) {
		return dst
	}

	for i := start; i < len(dst); i++ {
		if dst[i] != '\\' {
			continue
		}
		i++
		if dst[i] == 'u' {
			dst[i+4] |= 'a' - 'A' // Only the last digit can be a letter, and the bit is set in all decimal digits.
		}
	}
	return dst
}
