// SPDX-License-Identifier: Apache-2.0

package search

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"gregor/connect"
	"gregor/internal/service/connect/convert/values"
)

// debeziumKind groups those of Debezium's types that a server cannot search as they are.
type debeziumKind uint8

const (
	notDebezium debeziumKind = iota
	debeziumDate
	debeziumTimestamp
	debeziumTimeOfDay
	debeziumDecimal
)

const (
	// A server has no infinite date, and a null would drop an open-ended row from queries for a range.
	latestDate   = "9999-12-31T23:59:59.999Z"
	earliestDate = "0001-01-01T00:00:00Z"

	// Debezium stands in for infinity with counts from infiniteCount on, and with years that PostgreSQL does not have.
	infiniteCount = 9223372036825200000
	lastYear      = 5874897

	// maxScale is PostgreSQL's limit of digits. It bounds the length of a decimal's text.
	maxScale = 131072
)

func debeziumKindOf(s *connect.Schema) debeziumKind {
	if s == nil {
		return notDebezium
	}
	if s.Name == "io.debezium.data.VariableScaleDecimal" && s.Kind == connect.KindStruct {
		return debeziumDecimal
	}

	name, isTime := strings.CutPrefix(s.Name, "io.debezium.time.")
	counts := values.Unit(s) != 0
	isText := s.Kind == connect.KindString
	switch {
	case !isTime:
		return notDebezium
	case counts && name == "Date", isText && name == "IsoDate":
		return debeziumDate
	case counts && strings.HasSuffix(name, "Time"):
		return debeziumTimeOfDay
	case counts, isText && (name == "IsoTimestamp" || name == "ZonedTimestamp"):
		return debeziumTimestamp
	}
	return notDebezium
}

func (k debeziumKind) mapping() *mapping {
	switch k {
	case debeziumDecimal:
		return &mapping{Type: "double", converted: true}
	case debeziumTimeOfDay:
		return &mapping{Type: "keyword", converted: true}
	}
	return &mapping{Type: "date", converted: true}
}

// searchable returns a value of Debezium's as a decimal or as ISO 8601, and any other as it is. Text keeps the microseconds,
// and is recognised as a date even where the mapping is left to the server.
func searchable(d connect.Data) (connect.Data, error) {
	kind := debeziumKindOf(d.Schema)
	if kind == notDebezium {
		return d, nil
	}

	switch v := d.Value.(type) {
	case connect.Struct:
		decimal, err := variableDecimal(v)
		return connect.Data{Value: decimal}, err
	case string:
		return connect.Data{Value: kind.finite(v)}, nil
	}
	if count, ok := values.Int(d.Value); ok && values.Unit(d.Schema) != 0 {
		return connect.Data{Value: kind.format(count, values.Unit(d.Schema))}, nil
	}
	return d, nil
}

func variableDecimal(v connect.Struct) (connect.Decimal, error) {
	scale, hasScale := values.Int(v.Get("scale"))
	unscaled, hasValue := v.Get("value").([]byte)
	if !hasScale || !hasValue {
		return connect.Decimal{}, errors.New("a VariableScaleDecimal needs a scale and a value")
	}
	if scale < -maxScale || scale > maxScale || len(unscaled) > maxScale {
		return connect.Decimal{}, fmt.Errorf("the decimal has more than %d digits", maxScale)
	}
	return connect.DecimalFromBytes(unscaled, int32(scale)), nil
}

func (k debeziumKind) format(count int64, unit time.Duration) string {
	at := values.TimeAt(count, unit)
	switch {
	case k == debeziumTimeOfDay:
		return formatClock(time.Duration(count) * unit)
	case count >= infiniteCount:
		return latestDate
	case count <= -infiniteCount:
		return earliestDate
	}

	text := at.Format(time.RFC3339Nano)
	if k == debeziumDate {
		text = at.Format(time.DateOnly)
	}
	if at.Year() > 9999 {
		text = "+" + text
	}
	return k.finite(text)
}

// formatClock does not wrap around, because PostgreSQL has 24:00:00, and MySQL has longer and negative times.
func formatClock(d time.Duration) string {
	sign := ""
	if d < 0 {
		sign = "-"
	}
	rest := time.Time{}.Add(d.Abs()).Format("04:05.999999999")
	return fmt.Sprintf("%s%02d:%s", sign, int64(d.Abs()/time.Hour), rest)
}

// finite replaces the forms of infinity, and removes the zone of a date, which servers refuse.
func (k debeziumKind) finite(text string) string {
	digits, _, _ := strings.Cut(strings.TrimLeft(text, "+-"), "-")
	year, _ := strconv.Atoi(digits) // The server refuses text without a year.
	infinite := digits == "infinity" || year > lastYear
	switch {
	case infinite && text[0] == '-':
		return earliestDate
	case infinite:
		return latestDate
	case k == debeziumDate:
		return strings.TrimSuffix(text, "Z")
	}
	return text
}
