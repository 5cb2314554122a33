// SPDX-License-Identifier: Apache-2.0

package schema

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"math/big"
	"strconv"
	"strings"
)

// decimal is an exact JSON number: sign × digits × 10^exponent.
type decimal struct {
	sign     int
	digits   string // without leading and trailing zeros
	exponent int
}

func scanNumber(text []byte) (kind jsonKind, n int, err error) {
	point, exponent := false, 0
scan:
	for ; n < len(text); n++ {
		switch c := text[n]; {
		case c == '.':
			point = true
		case c == 'e' || c == 'E':
			exponent = n
		case (c < '0' || c > '9') && c != '-' && c != '+':
			break scan
		}
	}
	switch {
	case n > maxDecimalDigits || exponent > 0 && len(bytes.TrimLeft(text[exponent+1:n], "+-0")) > 3:
		return 0, n, fmt.Errorf("a number has more than %d digits", maxDecimalDigits)
	case exponent == 0 && !point:
		return kindInteger, n, nil
	case exponent == 0 && text[n-1] != '0', parseDecimal(text[:n]).exponent < 0:
		return kindFraction, n, nil
	}
	return kindInteger, n, nil
}

// parseDecimal reads a number that scanNumber has accepted.
func parseDecimal(number []byte) decimal {
	d := decimal{sign: 1}
	text, negative := strings.CutPrefix(string(number), "-")
	if negative {
		d.sign = -1
	}
	if e := strings.IndexAny(text, "eE"); e >= 0 {
		d.exponent, _ = strconv.Atoi(text[e+1:])
		text = text[:e]
	}
	whole, fraction, _ := strings.Cut(text, ".")
	significant := strings.TrimLeft(whole+fraction, "0")
	d.digits = strings.TrimRight(significant, "0")
	if d.digits == "" {
		return decimal{}
	}
	d.exponent += len(significant) - len(d.digits) - len(fraction)
	return d
}

func (d decimal) compare(other decimal) int {
	magnitude := cmp.Or(cmp.Compare(len(d.digits)+d.exponent, len(other.digits)+other.exponent), cmp.Compare(d.digits, other.digits))
	return cmp.Or(cmp.Compare(d.sign, other.sign), d.sign*magnitude)
}

func (d decimal) isMultipleOf(positive decimal) bool {
	a, _ := new(big.Rat).SetString(d.String())
	b, _ := new(big.Rat).SetString(positive.String())
	return a.Quo(a, b).IsInt()
}

func (d decimal) String() string {
	switch whole := len(d.digits) + d.exponent; {
	case d.sign == 0:
		return "0"
	case d.sign < 0:
		return "-" + decimal{1, d.digits, d.exponent}.String()
	case d.exponent > 20 || whole < -6:
		return d.digits + "e" + strconv.Itoa(d.exponent)
	case d.exponent >= 0:
		return d.digits + strings.Repeat("0", d.exponent)
	case whole > 0:
		return d.digits[:whole] + "." + d.digits[whole:]
	default:
		return "0." + strings.Repeat("0", -whole) + d.digits
	}
}

// bound is a minimum (direction 1) or a maximum (direction -1). The zero value allows all numbers.
type bound struct {
	limit     decimal
	direction int
	exclusive bool
}

func (b bound) allows(d decimal) bool {
	order := b.direction * d.compare(b.limit)
	return order > 0 || order == 0 && !b.exclusive
}

// includes reports whether b allows all that a bound of the same direction allows.
func (b bound) includes(other bound) bool {
	return b.direction == 0 || b == other || other.direction != 0 && b.allows(other.limit)
}

func (b bound) tighter(other bound) bound {
	if b.includes(other) {
		return other
	}
	return b
}

func (b bound) String() string {
	relation := ">"
	if b.direction < 0 {
		relation = "<"
	}
	if !b.exclusive {
		relation += "="
	}
	return relation + " " + b.limit.String()
}

// countRange limits a length or a number of items or properties.
type countRange struct{ least, most int }

var anyCount = countRange{0, math.MaxInt32}

func (r countRange) check(count int, what string) error {
	if count < r.least || count > r.most {
		return fmt.Errorf("expected %v %s, found %d", r, what, count)
	}
	return nil
}

func (r countRange) String() string {
	if r.most == anyCount.most {
		return fmt.Sprintf("at least %d", r.least)
	}
	return fmt.Sprintf("%d to %d", r.least, r.most)
}
