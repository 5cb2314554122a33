// SPDX-License-Identifier: Apache-2.0

// Package logical says what the names of Connect's and Debezium's schemas mean for their values. The sinks for tables share it.
package logical

import (
	"cmp"
	"errors"
	"math"
	"regexp"
	"strconv"
	"sync"
	"time"

	"gregor/connect"
)

// Some of Debezium's logical types. The Avro converter uses the names of its times too.
const (
	MicroTimestampName = "io.debezium.time.MicroTimestamp"
	NanoTimestampName  = "io.debezium.time.NanoTimestamp"
	VariableScaleName  = "io.debezium.data.VariableScaleDecimal"
)

// Day is the unit of dates.
const Day = 24 * time.Hour

// Meaning is what a value stands for.
type Meaning uint8

// With Plain, the schema's kind says all.
const (
	Plain Meaning = iota
	Date
	TimeOfDay
	Timestamp
	// ZonedTimestamp is a text with an offset from UTC.
	ZonedTimestamp
	Duration
	// VariableDecimal is a struct of a scale and an unscaled number.
	VariableDecimal
)

// Type is a logical type.
type Type struct {
	Meaning Meaning
	// Unit is what a number counts. It is 0 if the values are no counts.
	Unit time.Duration
}

// Of returns the logical type of a schema, which may be nil.
func Of(s *connect.Schema) Type {
	if s == nil {
		return Type{}
	}

	switch s.Name {
	case connect.DateName, "io.debezium.time.Date":
		return Type{Date, Day}
	case "io.debezium.time.IsoDate":
		return Type{Date, 0}
	case connect.TimeName, "io.debezium.time.Time":
		return Type{TimeOfDay, time.Millisecond}
	case "io.debezium.time.MicroTime":
		return Type{TimeOfDay, time.Microsecond}
	case "io.debezium.time.NanoTime":
		return Type{TimeOfDay, time.Nanosecond}
	case "io.debezium.time.IsoTime":
		return Type{TimeOfDay, 0}
	case connect.TimestampName, "io.debezium.time.Timestamp":
		return Type{Timestamp, time.Millisecond}
	case MicroTimestampName:
		return Type{Timestamp, time.Microsecond}
	case NanoTimestampName:
		return Type{Timestamp, time.Nanosecond}
	case "io.debezium.time.IsoTimestamp":
		return Type{Timestamp, 0}
	case "io.debezium.time.ZonedTimestamp":
		return Type{ZonedTimestamp, 0}
	case "io.debezium.time.MicroDuration":
		return Type{Duration, time.Microsecond}
	case "io.debezium.time.NanoDuration":
		return Type{Duration, time.Nanosecond}
	case VariableScaleName:
		return Type{VariableDecimal, 0}
	}
	return Type{}
}

// DecimalOf returns the number in a [VariableDecimal].
func DecimalOf(fields connect.Struct) (connect.Decimal, error) {
	const maxScale = 20000 // It is above PostgreSQL's, and bounds the length of the text.
	unscaled, hasValue := fields.Get("value").([]byte)
	scale, hasScale := fields.Get("scale").(int32)
	if !hasValue || !hasScale || scale < -maxScale || scale > maxScale {
		return connect.Decimal{}, errors.New("it is not a valid " + VariableScaleName)
	}
	return connect.DecimalFromBytes(unscaled, scale), nil
}

// The numbers that stand for infinity and -infinity in a timestamp. PostgreSQL's JDBC driver uses them as milliseconds,
// and older versions of Debezium in every unit.
const (
	InfiniteFuture = 9223372036825200000
	InfinitePast   = -9223372036832400000
)

// Infinity returns the text of an infinite timestamp, and "" for any other number.
func Infinity(n int64) string {
	switch n {
	case InfiniteFuture:
		return "infinity"
	case InfinitePast:
		return "-infinity"
	}
	return ""
}

// InfiniteDate is [Infinity] for days since 1970. The second number of each pair is Debezium's.
// All are beyond the dates of PostgreSQL and MySQL.
func InfiniteDate(days int64) string {
	switch days {
	case math.MaxInt32, 2146033979:
		return "infinity"
	case math.MinInt32, -2147472691:
		return "-infinity"
	}
	return ""
}

var expandedText = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^([+-]\d{4,9}|0000)(-\d\d-\d\d)(T[\d:.]+)?Z$`)
})

// ParseExpandedYear reads a date or a timestamp outside the years 1 to 9999 as ISO 8601 has them, in UTC.
func ParseExpandedYear(text string) (time.Time, bool) {
	if text == "" || text[0] > '0' { // The signs precede the digits, so this spares ordinary years the expression.
		return time.Time{}, false
	}
	match := expandedText().FindStringSubmatch(text)
	if match == nil {
		return time.Time{}, false
	}

	// Go parses years of four digits only. The calendar repeats every 400 years, so an equivalent year stands in.
	year, _ := strconv.Atoi(match[1]) // The pattern allows only a few digits.
	substitute := 2400 + year%400
	t, err := time.Parse(time.RFC3339Nano, strconv.Itoa(substitute)+match[2]+cmp.Or(match[3], "T00:00:00")+"Z")
	return t.AddDate(year-substitute, 0, 0), err == nil
}
