// SPDX-License-Identifier: Apache-2.0

package rows

import (
	"bytes"
	"encoding/json"
	"maps"
	"math"
	"slices"
	"strconv"

	"gregor/connect"
	"gregor/connect/iceberg/internal/schema"
	"gregor/internal/service/connect/convert/values"
)

// This file keeps the numbers of documents exact.

// hasHugeExponent finds numbers such as 1e19999, which are short to write and slow to expand.
func hasHugeExponent(d connect.Decimal) bool {
	const limit = 2 * schema.MaxPrecision
	return d.Unscaled != nil && (d.Scale > limit || d.Scale < -limit)
}

// exactDecimal returns a number as a decimal type has it. A double counts as its shortest text.
func exactDecimal(t schema.Type, v any) (_ schema.Int128, fits bool) {
	const maxShift = 18
	if n, scale, ok := smallDecimal(v); ok && t.Scale >= scale && t.Scale-scale <= maxShift {
		scaled := schema.ScaledInt(n, t.Scale-scale)
		return scaled, scaled.HasAtMost(t.Precision)
	}

	number, ok := values.Decimal(v)
	if !ok || hasHugeExponent(number) {
		return schema.Int128{}, false
	}
	number, isExact := number.Rescale(int32(t.Scale))
	unscaled := schema.BytesValue(number.Bytes())
	scaled, ok := unscaled.Unscaled()
	return scaled, isExact && ok && scaled.HasAtMost(t.Precision)
}

// withoutRoundingError returns 59.97 for 59.96999999999999, as binary arithmetic makes such numbers of
// prices. It returns v itself unless that is a double within a billionth of its first 14 digits.
func withoutRoundingError(v any) any {
	f, isDouble := v.(float64)
	if !isDouble {
		return v
	}

	rounded, err := strconv.ParseFloat(strconv.FormatFloat(f, 'g', 14, 64), 64)
	if err != nil || math.Abs(rounded-f) >= 1e-9 {
		return v
	}
	return rounded
}

// smallDecimal reads the usual numbers without big arithmetic. No two numbers of up to 15 digits
// have the same double, so such a number that gives the double is its shortest text.
func smallDecimal(v any) (unscaled int64, scale int, ok bool) {
	if f, isDouble := v.(float64); isDouble {
		millionths := math.Round(f * 1e6)
		return int64(millionths), 6, math.Abs(millionths) < 1e15 && millionths/1e6 == f
	}
	unscaled, ok = values.Int(v)
	return unscaled, 0, ok
}

// restoreDigits undoes the rounding of JsonConverter, which reads each number with a fraction as a
// double. raw is the text from which v was read. A number is restored only if it is still at its
// place, with the value that the converter has given it. v itself is not changed.
func restoreDigits(v any, raw []byte) any {
	if !mayHaveRoundedNumber(raw) {
		return v
	}

	decoder := json.NewDecoder(bytes.NewReader(raw))
	decoder.UseNumber()
	var exact any
	if decoder.Decode(&exact) != nil {
		return v
	}
	return withDigits(v, exact)
}

func mayHaveRoundedNumber(raw []byte) bool {
	for i := 0; i < len(raw); i++ {
		if raw[i] == '"' {
			for i++; i < len(raw) && raw[i] != '"'; i++ {
				if raw[i] == '\\' {
					i++
				}
			}
			continue
		}

		start := i
		for i < len(raw) && isInNumber(raw[i]) {
			i++
		}

		// A double has 15 digits, except near its smallest exponent.
		text := raw[start:i]
		isLong := len(text) > 16 && bytes.ContainsAny(text, ".eE")
		if isLong || (len(text) > 5 && bytes.IndexByte(text[1:], '-') >= 0) {
			if _, isRounded := roundedNumber(string(text)); isRounded {
				return true
			}
		}
	}
	return false
}

func isInNumber(b byte) bool {
	return (b >= '0' && b <= '9') || b == '.' || b == '-' || b == '+' || b == 'e' || b == 'E'
}

// roundedNumber returns a number that its double does not give back.
func roundedNumber(text string) (_ connect.Decimal, isRounded bool) {
	f, err := strconv.ParseFloat(text, 64)
	if err != nil || f == 0 || strconv.FormatFloat(f, 'f', -1, 64) == text {
		return connect.Decimal{}, false
	}
	exact, err := connect.ParseDecimal(text)
	if err != nil {
		return exact, false
	}
	_, isSame := floatingPoint(exact)
	return exact, !isSame
}

func withDigits(v, exact any) any {
	switch v := v.(type) {
	case float64:
		text, _ := exact.(json.Number)
		if number, isRounded := roundedNumber(string(text)); isRounded && number.Float64() == v {
			return number
		}
	case []any:
		if list, ok := exact.([]any); ok && len(list) == len(v) {
			v = slices.Clone(v)
			for i := range v {
				v[i] = withDigits(v[i], list[i])
			}
			return v
		}
	case map[string]any:
		object, _ := exact.(map[string]any)
		v = maps.Clone(v)
		for name, member := range v {
			v[name] = withDigits(member, object[name])
		}
		return v
	}
	return v
}
