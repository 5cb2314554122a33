// SPDX-License-Identifier: Apache-2.0

package database

import (
	"context"
	"errors"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"
)

// ParseTimestamp reads a finite timestamp or date as the databases print it. zone applies if it has no offset.
func ParseTimestamp(text string, zone *time.Location) (time.Time, error) {
	rest, beforeChrist := strings.CutSuffix(text, " BC")
	digits := strings.IndexByte(rest, '-')
	if digits == 4 && !beforeChrist {
		return parseCommonTimestamp(text, rest, zone)
	}
	if digits < 4 || digits > 7 {
		return time.Time{}, errNoDate(text)
	}
	year, err := strconv.Atoi(rest[:digits])
	if err != nil {
		return time.Time{}, errNoDate(text)
	}
	if beforeChrist {
		year = 1 - year
	}
	// Go parses years of four digits only. The calendar repeats every 400 years, so an equivalent year stands in.
	substitute := 2400 + year%400
	if year < 1000 {
		substitute -= 1200 // Zones had their local mean time then, as in all earlier years.
	}
	t, err := parseCommonTimestamp(text, fmt.Sprintf("%04d%s", substitute, rest[digits:]), zone)
	return t.AddDate(year-substitute, 0, 0), err
}

func parseCommonTimestamp(original, text string, zone *time.Location) (time.Time, error) {
	layout := time.DateTime
	if len(text) == len(time.DateOnly) {
		layout = time.DateOnly
	} else if i := strings.LastIndexAny(text, "+-"); i >= len(time.DateTime) {
		const offset = "-07:00:00"
		layout += offset[:min(len(offset), len(text)-i)]
	}
	t, err := time.ParseInLocation(layout, text, zone)
	if err != nil {
		return t, errNoDate(original)
	}
	return t, nil
}

func errNoDate(text string) error {
	if strings.HasPrefix(text, zeroDate) {
		return fmt.Errorf("%.40q is not a date; zeroDateTimeBehavior=CONVERT_TO_NULL in connection.url reads it as null", text)
	}
	return fmt.Errorf("%.40q is not a date", text)
}

// Timestamp returns t as text, in its location.
func (d *Dialect) Timestamp(t time.Time) string { return formatWithEra(t, d.timestampLayout) }

// Day returns the date of t as text.
func Day(t time.Time) string { return formatWithEra(t, "-01-02") }

// formatWithEra takes a layout of all that follows the year.
func formatWithEra(t time.Time, layout string) string {
	year := t.Year()
	if year < 1 {
		return fmt.Sprintf("%04d%s BC", 1-year, t.Format(layout))
	}
	return t.Format("2006" + layout)
}

// Calendar says how dates before 15 October 1582 are counted. The databases use the Gregorian calendar throughout.
type Calendar struct {
	Julian bool // It is set to count as java.util.Date does.
}

// Counted returns the time that a record has for a date of the database.
func (c Calendar) Counted(written time.Time) time.Time {
	if !c.Julian || !written.Before(calendarReform(written.Location())) {
		return written
	}
	return written.AddDate(0, 0, julianLag(written))
}

// Written is the inverse of Counted.
func (c Calendar) Written(counted time.Time) time.Time {
	if !c.Julian || !counted.Before(calendarReform(counted.Location())) {
		return counted
	}
	estimate := counted.AddDate(0, 0, -julianLag(counted))
	return counted.AddDate(0, 0, -julianLag(estimate))
}

func calendarReform(zone *time.Location) time.Time { return time.Date(1582, 10, 15, 0, 0, 0, 0, zone) }

// julianLag returns by how many days a Julian date is later than the Gregorian date of the same name.
func julianLag(t time.Time) int {
	year := float64(t.Year())
	if t.Month() < time.March {
		year--
	}
	return int(math.Floor(year/100)-math.Floor(year/400)) - 2
}

var offsetZone = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^(?:UTC|GMT|UT)?([+-])(\d\d?)(?::?([0-5]\d))?$`)
})

// ParseZone reads the name of a time zone, or an offset such as +05:30 or GMT-8, where + is east of Greenwich.
func ParseZone(name string) (*time.Location, error) {
	if name == "Z" {
		return time.UTC, nil
	}
	if match := offsetZone().FindStringSubmatch(name); match != nil {
		hours, _ := strconv.Atoi(match[2])
		minutes, _ := strconv.Atoi("0" + match[3])
		seconds := hours*3600 + minutes*60
		if match[1] == "-" {
			seconds = -seconds
		}
		if hours < 16 {
			return fixedZone(seconds), nil
		}
	}
	zone, err := time.LoadLocation(name)
	if err != nil || name == "Local" {
		return nil, errors.New("must be a time zone, such as UTC, Europe/Paris or +05:30")
	}
	return zone, nil
}

// fixedZone returns a zone that is named as its offset, such as +05:30.
func fixedZone(seconds int) *time.Location {
	return time.FixedZone(time.Unix(0, 0).In(time.FixedZone("", seconds)).Format("-07:00"), seconds)
}

// postgresZone returns the value of the parameter TimeZone, which counts offsets westwards as POSIX does.
func postgresZone(zone *time.Location) string {
	name := zone.String()
	if offset, east := strings.CutPrefix(name, "+"); east {
		return "<" + name + ">-" + offset
	}
	if offset, west := strings.CutPrefix(name, "-"); west {
		return "<" + name + ">+" + offset
	}
	return name
}

// FollowClock chooses the time zone for instants in the sessions to open, and reports whether those that are open have another.
//
// A session of MySQL gets the offset that db.timezone has now. Its name would need the server's tables of zones, which are
// often empty, and would make TIMESTAMP values ambiguous when clocks go back. UTC would change what NOW() means.
func (s *Server) FollowClock(now time.Time) (changed bool) {
	zone := s.Zone
	if !s.isPostgres {
		_, seconds := now.In(s.Zone).Zone()
		if seconds <= -13*3600 || seconds > 13*3600 { // MariaDB does not take such an offset.
			seconds = 0
		}
		zone = fixedZone(seconds)
		if s.instantZone != nil && s.instantZone.String() == zone.String() {
			return false
		}
	}
	changed = s.instantZone != zone
	s.instantZone = zone
	return changed
}

// Now returns the time of the database's clock.
func Now(ctx context.Context, c Conn) (time.Time, error) {
	query := "SELECT UTC_TIMESTAMP(6)"
	if c.Dialect().isPostgres {
		query = "SELECT CURRENT_TIMESTAMP(6)" // Its text has an offset.
	}
	text, err := Value(ctx, c, query)
	if err != nil {
		return time.Time{}, err
	}
	return ParseTimestamp(text, time.UTC)
}

// ClockLead returns how far the default time zone of a MySQL server is ahead of db.timezone at a time.
func (s *Server) ClockLead(ctx context.Context, c Conn, at time.Time) (time.Duration, error) {
	if s.isPostgres {
		return 0, nil
	}
	local := at.In(s.Zone)
	literal := "'" + local.Format(time.DateTime) + "'"
	text, err := Value(ctx, c, "SELECT TIMESTAMPDIFF(SECOND, CONVERT_TZ("+literal+", @@global.time_zone, '+00:00'), "+literal+")")
	if err != nil || text == "" {
		return 0, err
	}
	serverOffset, err := strconv.Atoi(text)
	_, offset := local.Zone()
	return time.Duration(serverOffset-offset) * time.Second, err
}
