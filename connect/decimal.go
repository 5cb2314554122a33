// SPDX-License-Identifier: Apache-2.0

package connect

import (
	"fmt"
	"math/big"
	"strconv"
	"strings"
)

// maxDecimalDigits bounds the length and the scale of a decimal read from text,
// since "1e999999999" is short to write and takes a gigabyte to hold.
const maxDecimalDigits = 20000

// Decimal is the exact number Unscaled × 10^-Scale. Its zero value is 0.
type Decimal struct {
	// Unscaled holds the number's digits without the decimal point, such as 1250 for 12.50. Nil
	// means 0.
	Unscaled *big.Int
	// Scale is the number of digits after the decimal point. A negative scale appends zeros.
	Scale int32
}

// ParseDecimal reads a number such as "-12.50" or "1.2e3" and keeps its scale.
func ParseDecimal(text string) (Decimal, error) {
	digits, exponent := text, "0"
	if i := strings.IndexAny(text, "eE"); i >= 0 {
		digits, exponent = text[:i], text[i+1:]
	}
	whole, fraction, _ := strings.Cut(digits, ".")
	shift, err := strconv.ParseInt(exponent, 10, 32)
	if err != nil || strings.ContainsAny(fraction, "+-") {
		return Decimal{}, fmt.Errorf("%.40q is not a decimal number", text)
	}
	scale := int64(len(fraction)) - shift
	if len(digits) > maxDecimalDigits || max(scale, -scale) > maxDecimalDigits {
		return Decimal{}, fmt.Errorf("%.40q has more than %d digits", text, maxDecimalDigits)
	}
	n, ok := new(big.Int).SetString(whole+fraction, 10)
	if !ok {
		return Decimal{}, fmt.Errorf("%.40q is not a decimal number", text)
	}
	return Decimal{n, int32(scale)}, nil
}

// DecimalFromBytes returns the decimal with the given scale whose unscaled number is b, in
// big-endian two's complement. [Decimal.Bytes] returns that encoding.
func DecimalFromBytes(b []byte, scale int32) Decimal {
	n := new(big.Int).SetBytes(b)
	if len(b) > 0 && b[0] >= 0x80 {
		n.Sub(n, new(big.Int).Lsh(big.NewInt(1), uint(8*len(b))))
	}
	return Decimal{n, scale}
}

func (d Decimal) unscaled() *big.Int {
	if d.Unscaled == nil {
		return new(big.Int)
	}
	return d.Unscaled
}

// Bytes returns the unscaled number in big-endian two's complement, as Connect,
// Avro and Parquet store it.
func (d Decimal) Bytes() []byte {
	n := d.unscaled()
	if n.Sign() >= 0 {
		return n.FillBytes(make([]byte, n.BitLen()/8+1))
	}
	b := Decimal{Unscaled: new(big.Int).Not(n)}.Bytes()
	for i := range b {
		b[i] = ^b[i]
	}
	return b
}

// Rescale returns the number with the given scale, truncated towards zero. The result exact reports
// whether the number's value is unchanged.
func (d Decimal) Rescale(scale int32) (_ Decimal, exact bool) {
	shift := int64(scale) - int64(d.Scale)
	if shift == 0 {
		return Decimal{d.unscaled(), scale}, true
	}
	power := new(big.Int).Exp(big.NewInt(10), big.NewInt(max(shift, -shift)), nil)
	if shift > 0 {
		return Decimal{power.Mul(power, d.unscaled()), scale}, true
	}
	n, rest := new(big.Int).QuoRem(d.unscaled(), power, new(big.Int))
	return Decimal{n, scale}, rest.Sign() == 0
}

// Float64 returns the nearest float64, which is infinite if the number is too large.
func (d Decimal) Float64() float64 {
	f, _ := strconv.ParseFloat(d.String(), 64)
	return f
}

// String returns all digits of the number, without an exponent.
func (d Decimal) String() string {
	if d.Scale <= 0 {
		whole, _ := d.Rescale(0)
		return whole.Unscaled.String()
	}
	digits, negative := strings.CutPrefix(d.unscaled().String(), "-")
	digits = strings.Repeat("0", max(0, int(d.Scale)+1-len(digits))) + digits
	if negative {
		digits = "-" + digits
	}
	point := len(digits) - int(d.Scale)
	return digits[:point] + "." + digits[point:]
}
