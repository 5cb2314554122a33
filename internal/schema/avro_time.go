// SPDX-License-Identifier: Apache-2.0

package schema

import (
	"fmt"
	"math/big"
	"strings"
	"time"

	"gregor/internal/base/lazyregexp"
	"gregor/internal/schema/avro"
)

// timeType is a logical type that counts units since 1970, or since midnight.
type timeType struct {
	kind avro.Kind
	unit time.Duration
	// units is the name of the unit, in the plural.
	units string
	// layout is that of the type's text in ISO 8601. Package time accepts a fraction after its seconds.
	layout string
}

const localLayout = "2006-01-02T15:04:05"

var timeTypes = map[string]*timeType{
	"date":                   {kind: avro.Int, unit: 24 * time.Hour, units: "days", layout: time.DateOnly},
	"time-millis":            {kind: avro.Int, unit: time.Millisecond, units: "milliseconds", layout: time.TimeOnly},
	"time-micros":            {kind: avro.Long, unit: time.Microsecond, units: "microseconds", layout: time.TimeOnly},
	"timestamp-millis":       {kind: avro.Long, unit: time.Millisecond, units: "milliseconds", layout: time.RFC3339},
	"timestamp-micros":       {kind: avro.Long, unit: time.Microsecond, units: "microseconds", layout: time.RFC3339},
	"timestamp-nanos":        {kind: avro.Long, unit: time.Nanosecond, units: "nanoseconds", layout: time.RFC3339},
	"local-timestamp-millis": {kind: avro.Long, unit: time.Millisecond, units: "milliseconds", layout: localLayout},
	"local-timestamp-micros": {kind: avro.Long, unit: time.Microsecond, units: "microseconds", layout: localLayout},
	"local-timestamp-nanos":  {kind: avro.Long, unit: time.Nanosecond, units: "nanoseconds", layout: localLayout},
}

// timeTypeOf returns nil for a type that is no time.
func timeTypeOf(t *avro.Type) *timeType {
	if found := timeTypes[t.Logical]; found != nil && found.kind == t.Kind {
		return found
	}
	return nil
}

// time writes a time that is given as a string.
func (e *avroEncoder) time(t *avro.Type, text string) error {
	of := timeTypeOf(t)
	if e.dialect != typedJSON {
		return fmt.Errorf("in Avro's JSON a %s is a number of %s, not the string %.50q", t.Logical, of.units, text)
	}

	count, err := of.parse(text)
	if err != nil {
		return fmt.Errorf("%.50q is no %s: %w", text, t.Logical, err)
	}
	e.inexact++ // A branch of the type string has precedence.
	e.long(count)
	return nil
}

// belowNanoseconds finds the digits that package time would drop.
var belowNanoseconds = lazyregexp.New(`[.,]\d{9}0*[1-9]`)

// parse never rounds, and assumes no time zone.
func (t *timeType) parse(text string) (int64, error) {
	text = strings.Replace(text, " ", "T", 1)
	at, err := time.Parse(t.layout, text)
	if err != nil && t.layout == time.RFC3339 {
		at, err = time.Parse(localLayout+"Z0700", text) // Java and strftime write the zone without a colon.
	}
	if err != nil {
		example := time.Date(2026, time.December, 26, 15, 4, 5, 0, time.UTC).Format(t.layout)
		return 0, fmt.Errorf("expected a number of %s, or the form %s", t.units, example)
	}
	if t.layout == time.TimeOnly {
		at = at.AddDate(1970, 0, 0)
	}

	nanos := big.NewInt(at.Unix())
	nanos.Mul(nanos, big.NewInt(int64(time.Second))).Add(nanos, big.NewInt(int64(at.Nanosecond())))
	count, rest := nanos.QuoRem(nanos, big.NewInt(int64(t.unit)), new(big.Int))
	switch {
	case rest.Sign() != 0 || belowNanoseconds().MatchString(text):
		return 0, fmt.Errorf("it is not a whole number of %s", t.units)
	case !count.IsInt64():
		return 0, fmt.Errorf("it is too far from 1970 to be counted in %s", t.units)
	}
	return count.Int64(), nil
}
