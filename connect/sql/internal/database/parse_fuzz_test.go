// SPDX-License-Identifier: Apache-2.0

package database

import (
	"net/url"
	"strings"
	"testing"
	"time"
)

// FuzzParseURL checks that any URL gives hosts and usable timeouts, and that any password is kept and is in no error.
func FuzzParseURL(f *testing.F) {
	f.Add("jdbc:postgresql://a,[::1]:1/d?ssl&socketTimeout=30", "p&%")
	f.Add("jdbc:mysql://u:p@a/d%20b?useSSL=true&connectTimeout=5&sslMode=VERIFY_CA", "")
	f.Add("mariadb://a?loginTimeout=9223372036854775807", "x")

	f.Fuzz(func(t *testing.T, text, password string) {
		s, err := ParseURL(text, nil)
		if err == nil && (len(s.hosts) == 0 || s.Timeout < 0 || s.connectTimeout <= 0) {
			t.Fatalf("%q gives the hosts %v and the timeouts %v and %v", text, s.hosts, s.Timeout, s.connectTimeout)
		}

		if strings.Contains(text, "hunter2") {
			return
		}
		if _, named := s.options["password"]; named {
			return
		}
		separator := "?"
		if strings.Contains(text, "?") {
			separator = "&"
		}
		password = "hunter2" + password
		text += separator + "password=" + url.QueryEscape(password)
		with, withErr := ParseURL(text, nil)
		switch {
		case withErr != nil && strings.Contains(withErr.Error(), "hunter2"):
			t.Fatalf("the error for %q has the password: %v", text, withErr)
		case err == nil && strings.Contains(text, "://") && (withErr != nil || with.Password != password):
			t.Fatalf("%q gives the password %q, %v; want %q", text, with.Password, withErr, password)
		}
	})
}

// FuzzTimestamps checks that a time comes back from its text, and a date from the Julian calendar.
func FuzzTimestamps(f *testing.F) {
	f.Add("2024-05-06 07:08:09.5-03:30", int64(0), int16(0))
	f.Add("0044-03-15 12:00:00+00 BC", int64(-63e15), int16(3208))
	f.Add("294276-12-31", int64(9e18), int16(-3600))
	f.Add("1500-03-01", int64(-14825e12), int16(0))

	f.Fuzz(func(t *testing.T, text string, micros int64, offset int16) {
		zone := time.FixedZone("", int(offset)/60*60)
		times := []time.Time{time.UnixMicro(micros).In(zone)}
		if parsed, err := ParseTimestamp(text, zone); err == nil && parsed.Year() < 1e6 && parsed.Year() > -1e6 {
			times = append(times, parsed.Truncate(time.Microsecond).In(zone))
		}

		for _, want := range times {
			printed := Postgres.Timestamp(want)
			if got, err := ParseTimestamp(printed, time.UTC); err != nil || !got.Equal(want) {
				t.Fatalf("%q gives %v, %v; want %v", printed, got, err, want)
			}

			// The reform left out ten days, and PostgreSQL has no earlier year.
			reform, julian := calendarReform(zone), Calendar{Julian: true}
			if want.Year() < -4712 || (want.Before(reform) && !want.Before(reform.AddDate(0, 0, -10))) {
				continue
			}
			if got := julian.Written(julian.Counted(want)); !got.Equal(want) {
				t.Fatalf("%v comes back from the Julian calendar as %v", want, got)
			}
		}
	})
}
