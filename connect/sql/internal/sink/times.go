// SPDX-License-Identifier: Apache-2.0

package sink

import (
	"cmp"
	"fmt"
	"math"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"

	"gregor/connect"
	"gregor/connect/internal/logical"
	"gregor/connect/sql/internal/database"
)

func isTemporal(c database.Column) bool {
	return c.Type == database.Date || c.Type == database.Time || c.Type == database.Timestamp
}

// temporal returns the argument for a column of dates, times or timestamps.
func (e encoder) temporal(d connect.Data, column database.Column) (any, error) {
	named := logicalTypeOf(d.Schema)
	switch v := d.Value.(type) {
	case time.Time:
		if named.column == database.Date {
			return e.count(v.Unix()/int64(day/time.Second), named, column)
		}
		if named.column == database.Time && column.Type == database.Time { // It may be 24:00.
			return timeOfDay(v.UnixMicro(), time.Microsecond)
		}
		if infinity := logical.Infinity(v.UnixMilli()); infinity != "" {
			return e.infinite(infinity)
		}
		return e.counted(v, column)
	case int8, int16, int32, int64:
		return e.count(reflect.ValueOf(v).Int(), named, column)
	case float64:
		if v == math.Trunc(v) && math.Abs(v) <= 1<<53 {
			return e.count(int64(v), named, column)
		}
	case []byte:
		return e.temporalText(string(v), column)
	case string:
		if n, err := strconv.ParseInt(v, 10, 64); err == nil && named.unit != 0 {
			return e.count(n, named, column)
		}
		return e.temporalText(v, column)
	}
	return nil, fmt.Errorf("%.40q is not a date or a time", fmt.Sprint(d.Value))
}

func (e encoder) infinite(text string) (any, error) {
	if !e.dialect.IsPostgres() {
		return nil, fmt.Errorf("only PostgreSQL has the date %s", text)
	}
	return text, nil
}

// count converts a number of the logical type's units.
func (e encoder) count(n int64, named logicalType, column database.Column) (any, error) {
	if infinity := logical.Infinity(n); infinity != "" {
		return e.infinite(infinity)
	}
	switch { // Debezium marks infinity like this in microseconds and nanoseconds.
	case n == math.MaxInt64 && column.Type != database.Time:
		return e.infinite("infinity")
	case n == math.MinInt64 && column.Type != database.Time:
		return e.infinite("-infinity")
	}

	if named.unit == 0 {
		return e.plainCount(n, column)
	}
	if named.column == database.Date {
		return e.days(n, column)
	}
	if named.column != database.Timestamp && column.Type == database.Time {
		return timeOfDay(n, named.unit)
	}
	perSecond := int64(time.Second / named.unit)
	return e.counted(time.Unix(n/perSecond, n%perSecond*int64(named.unit)), column)
}

// plainCount reads times as JSON without schemas has them: days for a date, otherwise milliseconds.
// A result that is out of the usual range shows that the number has another unit.
func (e encoder) plainCount(n int64, column database.Column) (any, error) {
	const firstDay, lastDay = -719164, 2932896 // These are 1 January of the year 1 in either calendar, and the end of 9999.
	millis := day.Milliseconds()
	switch {
	case column.Type == database.Date && ((firstDay <= n && n <= lastDay) || logical.InfiniteDate(n) != ""):
		return e.days(n, column)
	case column.Type == database.Date:
		return nil, fmt.Errorf("%d, as days since 1970, is not in the years 1 to 9999", n)
	case column.Type == database.Time && 0 <= n && n <= millis:
		return timeOfDay(n, time.Millisecond)
	case column.Type == database.Time:
		return nil, fmt.Errorf("%d, as milliseconds, is not a time of day; use a schema that names the unit", n)
	case (firstDay-1)*millis <= n && n < (lastDay+2)*millis: // A day more at each end allows for time zones.
		return e.counted(time.UnixMilli(n), column)
	}
	return nil, fmt.Errorf("%d, as milliseconds since 1970, is not in the years 1 to 9999; "+
		"for microseconds or nanoseconds, set timestamp.fields.list and timestamp.precision.mode", n)
}

// days converts a calendar day, which in a timestamp is its midnight in db.timezone.
func (e encoder) days(n int64, column database.Column) (any, error) {
	if infinity := logical.InfiniteDate(n); infinity != "" {
		return e.infinite(infinity)
	}
	if n < math.MinInt32 || n > math.MaxInt32 || column.Type == database.Time {
		return nil, fmt.Errorf("the day %d since 1970 does not fit the column", n)
	}
	zone := time.UTC
	if column.Type == database.Timestamp {
		zone = e.zone
	}
	return e.counted(time.Date(1970, 1, 1+int(n), 0, 0, 0, 0, zone), column)
}

// timeOfDay does not wrap at midnight: PostgreSQL has 24:00:00, and MySQL's TIME is a duration.
func timeOfDay(n int64, unit time.Duration) (any, error) {
	if limit := int64(1000 * time.Hour / unit); n < -limit || n > limit {
		return nil, fmt.Errorf("%d times %v is not a time of day", n, unit)
	}
	d, sign := time.Duration(n)*unit, ""
	if d < 0 {
		d, sign = -d, "-"
	}
	return fmt.Sprintf("%s%02d:%s", sign, int64(d/time.Hour), time.Unix(0, int64(d)).UTC().Format("04:05.999999")), nil
}

// counted converts a time that was counted from 1970, for which the calendar matters.
func (e encoder) counted(t time.Time, column database.Column) (any, error) {
	return e.instant(e.calendar.Written(t.UTC()), column)
}

func (e encoder) instant(t time.Time, column database.Column) (any, error) {
	t = t.UTC()
	if column.Type == database.Time {
		return t.Format("15:04:05.999999"), nil
	}
	if column.Type == database.Timestamp {
		t = t.In(column.Zone)
	}
	if year := t.Year(); !e.dialect.IsPostgres() && (year < 1 || year > 9999) {
		return nil, fmt.Errorf("the year %d is not from 1 to 9999", year)
	}
	if column.Type == database.Date {
		return database.Day(t), nil
	}
	return e.dialect.Timestamp(t), nil
}

// The parts of the spellings of ISO 8601, RFC 3339, SQL, Java, Python and Go. A name of a zone may follow the offset.
const (
	datePattern   = `(\d{4})[-/]?(\d\d)[-/]?(\d\d)`
	clockPattern  = `(\d\d):?(\d\d)(?::?(\d\d)(?:[.,](\d{1,9})\d*)?)?`
	offsetPattern = ` ?(Z|UTC|GMT|(?:UTC|GMT)?[+-]\d\d?(?::?\d\d)?(?::\d\d)?)?`
	namePattern   = `(\[[\w/+:-]+\]| [A-Z]{3,5}| [+-]\d{2,4})?`
)

var (
	timestampText = compileOnce(`(?i)^` + datePattern + `[T ]` + clockPattern + offsetPattern + namePattern + `$`)
	clockText     = compileOnce(`(?i)^` + clockPattern + offsetPattern + `$`)
	// zonelessText matches other spellings in which nothing can be a zone: none has more after its time than AM, PM or an era.
	zonelessText = compileOnce(`(?i)^(-?infinity|-\d+:\d+:[\d.]+|(\d{8}|\d{14}|\d+[-/. ]\w+[-/. ]\d+|[a-z]+ \d+,? \d+)?` +
		`([T ,]*\d+:\d+(:\d+(\.\d+)?)?( ?[AP]M)?)?( BC)?)$`)
)

func compileOnce(pattern string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(pattern) })
}

// temporalText applies the offset that a text has, because a column without a time zone would drop it.
func (e encoder) temporalText(text string, column database.Column) (any, error) {
	text = strings.TrimSpace(text)
	if t, ok := logical.ParseExpandedYear(text); ok { // Neither database reads that form.
		return e.distant(t, column)
	}

	if column.Type == database.Date { // The day counts as it is written. Debezium puts a Z after it.
		if len(text) == len("2006-01-02Z") {
			text = strings.TrimSuffix(text, "Z")
		}
		if _, err := strconv.ParseInt(text, 10, 64); err != nil || len(text) == len("20060102") {
			return text, nil //nolint:nilerr // a date that is no count of days is left to the database
		}
	}
	if column.Type == database.Time && text == "24:00:00Z" {
		return "24:00:00", nil
	}
	if t, ok := e.parseText(text, column); ok {
		return e.instant(t, column)
	}
	isInstant := column.Variant == database.Instant
	if (isInstant && e.dialect.IsPostgres()) || (!isInstant && zonelessText().MatchString(text)) {
		return text, nil
	}
	return nil, fmt.Errorf("%.40q is not in a known form of a time; use RFC 3339, or the transform TimestampConverter", text)
}

// distant converts a time that may be one of Debezium's stand-ins for infinity.
func (e encoder) distant(t time.Time, column database.Column) (any, error) {
	days := t.Unix() / int64(day/time.Second)
	if infinity := cmp.Or(logical.Infinity(t.UnixMilli()), logical.InfiniteDate(days)); infinity != "" {
		return e.infinite(infinity)
	}
	return e.instant(t, column)
}

func (e encoder) parseText(text string, column database.Column) (time.Time, bool) {
	zone := e.zone
	if column.Type == database.Time {
		zone = time.UTC
		if match := clockText().FindStringSubmatch(text); match != nil && match[5] != "" {
			text = "2000-01-01T" + text
		}
	}
	if m := timestampText().FindStringSubmatch(text); m != nil && (m[8] != "" || m[9] == "") {
		clock := m[4] + ":" + m[5] + ":" + (m[6] + "00")[:2] + "." + m[7] + "0"
		t, err := database.ParseTimestamp(m[1]+"-"+m[2]+"-"+m[3]+" "+clock+sqlOffset(m[8]), zone)
		// A text without an offset stays as it is where it can: its time may not exist in db.timezone.
		return t, err == nil && (m[8] != "" || column.Variant == database.Instant || !zonelessText().MatchString(text))
	}
	for _, layout := range []string{time.RFC1123Z, "Mon, 02 Jan 2006 15:04:05 GMT"} {
		if t, err := time.Parse(layout, text); err == nil {
			return t, true
		}
	}
	t, err := time.ParseInLocation(time.DateOnly, text, zone)
	return t, err == nil && column.Variant == database.Instant
}

// sqlOffset takes a match of offsetPattern, and returns it in the form +02:00.
func sqlOffset(offset string) string {
	if offset == "" {
		return ""
	}
	i := strings.IndexAny(offset, "+-")
	if i < 0 {
		return "+00"
	}
	sign, digits := offset[i:i+1], strings.ReplaceAll(offset[i+1:], ":", "")
	if len(digits)%2 == 1 {
		digits = "0" + digits
	}
	digits += "0000"
	return sign + digits[:2] + ":" + digits[2:4] + ":" + digits[4:6]
}
