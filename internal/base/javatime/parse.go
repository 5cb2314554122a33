// SPDX-License-Identifier: Apache-2.0

package javatime

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
)

// Parse reads a time, which is in loc unless the text has a zone. It is as lenient
// as SimpleDateFormat: 32 January is 1 February, and text after the time is ignored.
func (p *Pattern) Parse(text string, loc *time.Location) (time.Time, error) {
	s := scanner{rest: text, loc: loc}
	for i, part := range p.parts {
		if !s.scan(part, i+1 < len(p.parts) && p.parts[i+1].numeric()) {
			return time.Time{}, fmt.Errorf("%.80q does not match the date pattern %q", text, p.source)
		}
	}
	return s.time(), nil
}

// A scanner collects the fields of a time by their pattern letters.
type scanner struct {
	rest   string
	loc    *time.Location
	values [128]int
	has    [128]bool
}

func (s *scanner) set(letter byte, n int) { s.values[letter], s.has[letter] = n, true }

func (s *scanner) get(letter byte, otherwise int) int {
	if s.has[letter] {
		return s.values[letter]
	}
	return otherwise
}

func (s *scanner) accept(word string) bool {
	if len(s.rest) < len(word) || !strings.EqualFold(s.rest[:len(word)], word) {
		return false
	}
	s.rest = s.rest[len(word):]
	return true
}

func (s *scanner) scan(p part, numberFollows bool) (ok bool) {
	if p.letter == 0 {
		s.rest, ok = strings.CutPrefix(s.rest, p.literal)
		return ok
	}
	s.rest = strings.TrimLeft(s.rest, " \t")
	if p.numeric() {
		return s.number(p, numberFollows)
	}
	switch p.letter {
	case 'G':
		return s.name('G', 0, "BC", "AD")
	case 'a':
		return s.name('a', 0, "AM", "PM")
	case 'E':
		return s.name('u', 1, "Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday", "Sunday")
	case 'M', 'L':
		return s.name('M', 1, "January", "February", "March", "April", "May", "June",
			"July", "August", "September", "October", "November", "December")
	}
	return s.zone()
}

func (s *scanner) name(letter byte, first int, names ...string) bool {
	for i, name := range names {
		if s.accept(name) || s.accept(name[:min(3, len(name))]) {
			s.set(letter, first+i)
			return true
		}
	}
	return false
}

func (s *scanner) digits(limit int) (n, length int, ok bool) {
	length = min(limit, len(s.rest)-len(strings.TrimLeft(s.rest, "0123456789")))
	parsed, err := strconv.ParseInt(s.rest[:length], 10, 32)
	s.rest = s.rest[length:]
	return int(parsed), length, err == nil
}

func (s *scanner) number(p part, numberFollows bool) bool {
	limit, sign := math.MaxInt, 1
	if numberFollows {
		limit = p.count
	}
	if s.accept("-") {
		limit, sign = limit-1, -1
	}
	n, length, ok := s.digits(limit)
	switch {
	case p.count <= 2 && length == 2 && sign > 0 && strings.IndexByte("yYx", p.letter) >= 0:
		earliest := time.Now().Year() - 80
		n = earliest + (n-earliest%100+100)%100
	case p.letter == fraction:
		p.letter, n = 'S', int(float64(n)*1000/math.Pow10(length))
	case p.letter == 'k' && n == 24, p.letter == 'h' && n == 12:
		n = 0
	}
	s.set(p.letter, sign*n)
	return ok
}

// A name comes before the names that it begins with.
var zones = [...]struct {
	name  string
	hours int
}{
	{utcName, 0}, {"UTC", 0}, {"GMT", 0}, {"Z", 0}, {"WEST", 1}, {"WET", 0}, {"BST", 1}, {"CEST", 2}, {"CET", 1}, {"EEST", 3}, {"EET", 2},
	{"MSK", 3}, {"HKT", 8}, {"SGT", 8}, {"JST", 9}, {"KST", 9}, {"AEST", 10}, {"AEDT", 11}, {"NZST", 12}, {"NZDT", 13},
	{"EST", -5}, {"EDT", -4}, {"CST", -6}, {"CDT", -5}, {"MST", -7}, {"MDT", -6}, {"PST", -8}, {"PDT", -7}, {"HST", -10},
}

// zone reads a name, an offset, or both as in GMT+01:00.
func (s *scanner) zone() bool {
	named := false
	for _, z := range zones {
		named = s.accept(z.name)
		if named {
			s.loc = time.FixedZone("", z.hours*3600)
			if z.name != "GMT" {
				return true
			}
			break
		}
	}
	sign := 1
	if s.accept("-") {
		sign = -1
	} else if !s.accept("+") {
		return named
	}
	hours, _, ok := s.digits(2)
	s.accept(":")
	minutes, _, _ := s.digits(2)
	s.loc = time.FixedZone("", sign*(hours*3600+minutes*60))
	return ok && hours < 24 && minutes < 60
}

func (s *scanner) time() time.Time {
	year, month, day := s.date()
	hour := s.get('H', s.get('k', s.get('h', s.get('K', 0))+12*s.get('a', 0)))
	t := time.Date(year, time.Month(month), day, hour, s.get('m', 0), s.get('s', 0), 0, s.loc)
	return t.Add(time.Duration(s.get('S', 0)) * time.Millisecond)
}

// Differs from Java: YYYY-MM-dd reads the date that is written, where Java ignores month and day.
func (s *scanner) date() (year, month, day int) {
	year, month = s.get('y', s.get('Y', s.get(isoWeekYear, 1970))), s.get('M', s.get('L', 1))
	if s.get('G', 1) == 0 {
		year = 1 - year
	}
	weekday := func(month, day int) int {
		return int(time.Date(year, time.Month(month), day, 0, 0, 0, 0, time.UTC).Weekday())
	}
	wanted := s.get('u', 7) % 7
	switch {
	case s.has['d']:
		return year, month, s.values['d']
	case s.has['D']:
		return year, 1, s.values['D']
	case s.has['w']:
		return year, 1, 7*s.values['w'] - 6 + wanted - weekday(1, 1)
	case s.has[isoWeek]:
		return year, 1, 7*s.values[isoWeek] - 4 + s.get('u', 1) - (weekday(1, 4)+6)%7
	case s.has['W']:
		return year, month, 7*s.values['W'] - 6 + wanted - weekday(month, 1)
	case s.has['F'], s.has['u']:
		return year, month, 7*s.get('F', 1) - 6 + (wanted-weekday(month, 1)+7)%7
	}
	return year, month, 1
}
