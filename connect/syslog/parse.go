// SPDX-License-Identifier: Apache-2.0

package syslog

import (
	"strconv"
	"strings"
	"sync"
	"time"

	"gregor/internal/base/javatime"
	"gregor/internal/base/lazyregexp"
	"gregor/internal/base/textfile"
)

const (
	rfc5424     = "RFC5424"
	rfc3164     = "RFC3164"
	unknownForm = "UNKNOWN"

	maxIDBytes  = 64 // twice RFC 5424's; an ID is repeated in each attribute's name
	maxTagBytes = 128
)

// message is a parsed message. What was absent is empty.
type message struct {
	form                         string
	priority                     int // unless the form is unknown
	time                         time.Time
	host, app, process, id, text string
	elements                     []element
}

// element is a piece of structured data.
type element struct {
	id     string
	params []param
}

type param struct{ name, value string }

// parse never fails, since few devices follow the RFCs: what is not understood stays in the text.
// Timestamps get a missing year and zone from now.
func parse(raw string, now time.Time) message {
	rest, opened := strings.CutPrefix(textfile.TrimMark(raw), "<")
	digits, rest, closed := strings.Cut(rest, ">")
	priority, err := strconv.ParseUint(digits, 10, 8)
	if !opened || !closed || err != nil || priority > 191 {
		return message{form: unknownForm, text: raw}
	}
	m, ok := parse5424(rest, now.Location())
	if !ok {
		m = parse3164(rest, now)
	}
	m.priority = int(priority)
	m.text = textfile.TrimMark(m.text)
	return m
}

func parse5424(s string, zone *time.Location) (m message, ok bool) {
	var version, stamp string
	for _, field := range []*string{&version, &stamp, &m.host, &m.app, &m.process, &m.id} {
		if *field, s, ok = strings.Cut(s, " "); !ok || version != "1" {
			return m, false
		} else if *field == "-" {
			*field = ""
		}
	}
	if m.time, ok = parseISO(stamp, zone); !ok && stamp != "" {
		return m, false
	}
	m.form, m.text = rfc5424, s
	if elements, rest := structuredData(s); rest == "" || rest[0] == ' ' {
		m.elements = elements
		m.text = strings.TrimPrefix(rest, " ")
	}
	return m, true
}

func parseISO(stamp string, zone *time.Location) (time.Time, bool) {
	if len(stamp) >= len(time.DateTime) {
		for _, layout := range []string{time.RFC3339, "2006-01-02T15:04:05Z0700", "2006-01-02T15:04:05"} {
			if t, err := time.ParseInLocation(layout, stamp, zone); err == nil {
				return t, true
			}
		}
	}
	return time.Time{}, false
}

// structuredData returns all of s as the rest if it is malformed.
func structuredData(s string) (elements []element, rest string) {
	rest, ok := strings.CutPrefix(s, "-")
	if ok {
		return nil, rest
	}
	for strings.HasPrefix(rest, "[") {
		end := strings.IndexAny(rest, " ]")
		if end < 2 || end > maxIDBytes {
			return nil, s
		}
		e := element{id: rest[1:end]}
		for rest = rest[end:]; strings.HasPrefix(rest, " "); {
			var p param
			if p.name, rest, ok = strings.Cut(rest[1:], `="`); !ok || strings.ContainsAny(p.name, " ]") {
				return nil, s
			}
			p.value, rest = paramValue(rest)
			e.params = append(e.params, p)
		}
		if rest, ok = strings.CutPrefix(rest, "]"); !ok {
			return nil, s
		}
		elements = append(elements, e)
	}
	return elements, rest
}

func paramValue(s string) (value, rest string) {
	var b strings.Builder
	for i := 0; i < len(s); i++ {
		if s[i] == '"' {
			return b.String(), s[i+1:]
		}
		if s[i] == '\\' && i+1 < len(s) && strings.IndexByte(`"\]`, s[i+1]) >= 0 {
			i++
		}
		b.WriteByte(s[i])
	}
	return "", ""
}

func nextWord(s string) (word, rest string) {
	word, rest, _ = strings.Cut(strings.TrimLeft(s, " "), " ")
	return word, rest
}

// parse3164 reads [TIMESTAMP [HOST]] [TAG[PID]:] TEXT.
func parse3164(s string, now time.Time) message {
	m := message{form: rfc3164}
	m.time, s = legacyTime(s, now)
	if !m.time.IsZero() {
		if host, rest := nextWord(s); rest != "" && !strings.HasSuffix(host, ":") && !strings.ContainsAny(host, "[=|") {
			m.host, s = host, rest
		}
	}
	m.text = s
	word, rest := nextWord(s)
	if tag, ok := strings.CutSuffix(word, ":"); ok && len(tag) <= maxTagBytes && strings.Trim(tag, "0123456789") != "" {
		m.app, m.process, _ = strings.Cut(strings.TrimSuffix(tag, "]"), "[")
		m.text = rest
	}
	return m
}

// legacyTime reads MONTH DAY [YEAR] CLOCK[:], or MONTH DAY CLOCK with a YEAR, a ZONE or both behind it, as HP and Cisco write it.
func legacyTime(s string, now time.Time) (_ time.Time, rest string) {
	month, rest := nextWord(s)
	if t, ok := parseISO(month, now.Location()); ok {
		return t, rest
	}
	day, rest := nextWord(rest)
	clock, rest := nextWord(rest)
	year, hasYear := parseYear(clock)
	if hasYear {
		clock, rest = nextWord(rest)
	}
	t, err := time.Parse(time.Stamp, month+" "+day+" "+strings.TrimSuffix(clock, ":"))
	if err != nil {
		return time.Time{}, s
	}

	zone := now.Location()
	for isEnded, hasZone := strings.HasSuffix(clock, ":"), false; !isEnded; {
		word, after := nextWord(rest)
		word, isEnded = strings.CutSuffix(word, ":")
		if n, isYear := parseYear(word); isYear && !hasYear && after != "" {
			year, hasYear = n, true
		} else if !hasZone && isZone(word, after) {
			zone, hasZone = zoneNamed(word, now), true
		} else {
			break
		}
		rest = after
	}

	if !hasYear { // The year is the one that puts it at most a month ahead.
		year = now.Year()
		if ahead := t.Month() - now.Month(); ahead > 1 {
			year--
		} else if ahead == -11 {
			year++
		}
	}
	return time.Date(year, t.Month(), t.Day(), t.Hour(), t.Minute(), t.Second(), t.Nanosecond(), zone), rest
}

// parseYear takes only the years that a device's clock can show, so that most numeric hosts stay hosts.
func parseYear(word string) (int, bool) {
	year, err := strconv.Atoi(word)
	return year, err == nil && len(word) == 4 && year >= 1900 && year < 2200
}

var (
	zonePattern = sync.OnceValue(func() *javatime.Pattern {
		p, _ := javatime.Compile("z") // The pattern is valid.
		return p
	})
	zoneLike = lazyregexp.New(`^[A-Z]{1,4}T$`)
)

// parseZone reads an offset, or a common abbreviation such as CET.
func parseZone(word string) (*time.Location, bool) {
	if len(word) < len("UTC") || len(word) > len("GMT+01:00") || word != strings.ToUpper(word) {
		return nil, false
	}
	start, ok := zonePattern().ParseStrict(word, time.UTC) // Without other fields, it is the start of 1970 in the zone.
	return time.FixedZone("", -int(start.Unix())), ok
}

// isZone takes a word behind the clock, and the rest of the message. An unknown abbreviation could also
// be a host, so it counts only in front of the code with which Cisco's messages begin.
func isZone(word, rest string) bool {
	_, isKnown := parseZone(word)
	return rest != "" && (isKnown || (strings.HasPrefix(rest, "%") && zoneLike().MatchString(word)))
}

// zoneNamed prefers the zone of now, because abbreviations such as CST have several meanings.
func zoneNamed(word string, now time.Time) *time.Location {
	if name, offset := now.Zone(); name == word {
		return time.FixedZone("", offset)
	}
	if zone, isKnown := parseZone(word); isKnown {
		return zone
	}
	return now.Location()
}
