// SPDX-License-Identifier: Apache-2.0

// Package values has the conversions between Connect values, and of values to
// text, that converters, transforms and expressions share.
package values

import (
	"bytes"
	"fmt"
	"math"
	"strconv"
	"strings"

	"gregor/connect"
)

// Int returns an integer of any width as int64.
func Int(v any) (int64, bool) {
	switch v := v.(type) {
	case int64:
		return v, true
	case int32:
		return int64(v), true
	case int16:
		return int64(v), true
	case int8:
		return int64(v), true
	case int:
		return int64(v), true
	}
	return 0, false
}

// Float returns the float64 nearest to a number of any type.
func Float(v any) (float64, bool) {
	switch v := v.(type) {
	case float64:
		return v, true
	case float32:
		return float64(v), true
	case connect.Decimal:
		return v.Float64(), true
	}
	n, ok := Int(v)
	return float64(n), ok
}

// Float32 is Float for 32 bits. A finite number beyond their range does not fit.
func Float32(v any) (float32, bool) {
	f, ok := Float(v)
	narrow := float32(f)
	return narrow, ok && math.IsInf(float64(narrow), 0) == math.IsInf(f, 0) && (narrow == 0) == (f == 0)
}

// IsInt reports whether k is one of the four integer kinds.
func IsInt(k connect.Kind) bool { return connect.KindInt8 <= k && k <= connect.KindInt64 }

// Truncate returns the low bits of n in the Go type of an integer kind.
func Truncate(n int64, k connect.Kind) any {
	switch k {
	case connect.KindInt8:
		return int8(n)
	case connect.KindInt16:
		return int16(n)
	case connect.KindInt32:
		return int32(n)
	}
	return n
}

// Narrow is Truncate with an error if n does not fit.
func Narrow(n int64, k connect.Kind) (any, error) {
	v := Truncate(n, k)
	if kept, _ := Int(v); kept != n {
		return nil, fmt.Errorf("%d is out of the range of %s", n, k)
	}
	return v, nil
}

// AppendFloat writes a number of 32 or 64 bits as Java does: 1.0, 1.0E7, NaN.
func AppendFloat(dst []byte, f float64, bits int) []byte {
	switch {
	case math.IsNaN(f):
		return append(dst, "NaN"...)
	case math.IsInf(f, 1):
		return append(dst, "Infinity"...)
	case math.IsInf(f, -1):
		return append(dst, "-Infinity"...)
	}
	format := byte('e')
	if size := math.Abs(f); size == 0 || (1e-3 <= size && size < 1e7) {
		format = 'f'
	}
	digits, exponent, scientific := bytes.Cut(strconv.AppendFloat(make([]byte, 0, 32), f, format, -1, bits), []byte("e"))
	dst = append(dst, digits...)
	if bytes.IndexByte(digits, '.') < 0 {
		dst = append(dst, ".0"...)
	}
	if scientific {
		n, _ := strconv.ParseInt(string(exponent), 10, 64)
		dst = strconv.AppendInt(append(dst, 'E'), n, 10)
	}
	return dst
}

// appendDecimal follows BigDecimal.toString, which uses an exponent for a
// negative scale and below 10^-6.
func appendDecimal(dst []byte, d connect.Decimal) []byte {
	digits, negative := strings.CutPrefix(connect.Decimal{Unscaled: d.Unscaled}.String(), "-")
	exponent := len(digits) - 1 - int(d.Scale)
	if d.Scale >= 0 && exponent >= -6 {
		return append(dst, d.String()...)
	}
	if negative {
		dst = append(dst, '-')
	}
	if len(digits) > 1 {
		digits = digits[:1] + "." + digits[1:]
	}
	return fmt.Appendf(dst, "%sE%+d", digits, exponent)
}

// Decimal returns a finite number of any type as a decimal.
func Decimal(v any) (connect.Decimal, bool) {
	if d, ok := v.(connect.Decimal); ok {
		return d, true
	}
	if _, ok := Float(v); !ok {
		return connect.Decimal{}, false
	}
	d, err := connect.ParseDecimal(Literal(v))
	return d, err == nil
}
