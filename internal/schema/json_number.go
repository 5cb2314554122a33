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

// numberKind tells an integer, such as 1 or 1.0e1, from a fraction. It refuses numbers that would take
// long to compute with. integral says that the text has neither a point nor an exponent.
func numberKind(text []byte, integral bool) (jsonKind, error) {
	var exponent []byte
	if !integral {
		if i := bytes.IndexAny(text, "eE"); i >= 0 {
			exponent = text[i+1:]
		}
	}
	switch {
	case len(text) > maxDecimalDigits || (exponent != nil && len(bytes.TrimLeft(exponent, "+-0")) > 3):
		return 0, fmt.Errorf("a number has more than %d digits", maxDecimalDigits)
	case integral:
		return kindInteger, nil
	case exponent == nil && text[len(text)-1] != '0', parseDecimal(text).exponent < 0:
		return kindFraction, nil
	}
	return kindInteger, nil
}

// parseDecimal reads a number that numberKind has accepted.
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
	return order > 0 || (order == 0 && !b.exclusive)
}

// includes reports whether b allows all that a bound of the same direction allows.
func (b bound) includes(other bound) bool {
	return b.direction == 0 || b == other || (other.direction != 0 && b.allows(other.limit))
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
