// SPDX-License-Identifier: Apache-2.0

package java

import (
	"encoding/hex"
	"fmt"
	"math"
	"strconv"
	"strings"
)

// Split cuts at a separator as Java's String.split: empty strings at the
// end are dropped.
func Split(s, separator string) []string {
	parts := strings.Split(s, separator)
	for len(parts) > 0 && parts[len(parts)-1] == "" && s != "" {
		parts = parts[:len(parts)-1]
	}
	return parts
}

// List prints a list as Java's collections do: [a, b].
func List[T any](list []T) string { return "[" + Join(list, ", ") + "]" }

// CommaList prints a list with commas and without spaces: a,b.
func CommaList[T any](list []T) string { return Join(list, ",") }

// Join prints the elements of a list with a separator between them.
func Join[T any](list []T, separator string) string {
	words := make([]string, len(list))
	for i, v := range list {
		words[i] = fmt.Sprint(v)
	}
	return strings.Join(words, separator)
}

// Bytes is the text of Kafka's Bytes: printable ASCII, the rest as \x.
func Bytes(b []byte) string {
	var s strings.Builder
	for _, c := range b {
		if c >= ' ' && c <= '~' && c != '\\' {
			s.WriteByte(c)
		} else {
			s.WriteString(`\x` + strings.ToUpper(hex.EncodeToString([]byte{c})))
		}
	}
	return s.String()
}

// Float is Double.toString: plain between 0.001 and ten million with at
// least one digit after the point, else 1.0E10.
func Float(f float64, bits int) string {
	switch abs := math.Abs(f); {
	case math.IsNaN(f):
		return "NaN"
	case math.IsInf(f, 1):
		return "Infinity"
	case math.IsInf(f, -1):
		return "-Infinity"
	case abs == 0 || (abs >= 1e-3 && abs < 1e7):
		s := strconv.FormatFloat(f, 'f', -1, bits)
		if !strings.Contains(s, ".") {
			s += ".0"
		}
		return s
	}
	mantissa, exp, _ := strings.Cut(strconv.FormatFloat(f, 'e', -1, bits), "e")
	if !strings.Contains(mantissa, ".") {
		mantissa += ".0"
	}
	n, _ := strconv.Atoi(exp)
	return mantissa + "E" + strconv.Itoa(n)
}

// OrNull is the text of a string that may be null.
func OrNull(s *string) string {
	if s == nil {
		return "null"
	}
	return *s
}
