// SPDX-License-Identifier: Apache-2.0

package command

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/client"
)

const PositionForms = "start, end, an offset, a time ago (10m, 1d), a date (2026-12-26) or a time (2026-12-26T15:04:05Z)"

// PositionWords are those that completion offers.
var PositionWords = []string{"start", "end", "today", "yesterday"}

// Position is a place in each partition, as a flag names it.
type Position struct {
	client.Start
	offset int64     // -1 unless it is an offset
	time   time.Time // zero unless it is a time
}

// IsNotAfter tells whether a range from other to p is certainly empty.
func (p Position) IsNotAfter(other Position) bool {
	if !p.time.IsZero() && !other.time.IsZero() {
		return !p.time.After(other.time)
	}
	return p.offset >= 0 && p.offset <= other.offset
}

// ParseStart parses the value of a flag that names a position.
func ParseStart(flag, text string, now time.Time) (client.Start, error) {
	p, err := ParsePosition(flag, text, now, false)
	return p.Start, err
}

// ParsePosition takes times without a zone to be in that of now. With committed, the end is that of committed records.
func ParsePosition(flag, text string, now time.Time, committed bool) (Position, error) {
	switch strings.ToLower(text) {
	case "start", "earliest", "beginning", "oldest":
		return Position{Start: client.AtStart(), offset: -1}, nil
	case "end", "latest", "newest":
		return Position{Start: client.AtEnd(committed), offset: -1}, nil
	}
	if n, err := strconv.ParseInt(text, 10, 64); err == nil && n >= 0 {
		return Position{Start: client.AtOffset(n), offset: n}, nil
	}
	t, ok := parseTime(text, now)
	if !ok {
		return Position{}, fmt.Errorf("%s %s: expected %s", flag, EscapeControls(text), PositionForms)
	}
	// In ListOffsets, negative times have other meanings, such as the end of the log.
	return Position{Start: client.Since(time.UnixMilli(max(t.UnixMilli(), 0))), offset: -1, time: t}, nil
}

// timeLayouts have the year first, because 01/02/2026 is read differently from country to country.
var timeLayouts = []string{
	time.RFC3339, "2006-01-02T15:04:05Z0700", "2006-01-02T15:04Z07:00", "2006-01-02T15:04:05", "2006-01-02T15:04", time.DateOnly,
}

// epochTime is the form of rpk, @MILLISECONDS or @SECONDS, and of kcat, s@MILLISECONDS.
var epochTime = regexp.MustCompile(`^[se]?@(\d{13}|\d{10})$`)

func parseTime(text string, now time.Time) (time.Time, bool) {
	midnight := time.Date(now.Year(), now.Month(), now.Day(), 0, 0, 0, 0, now.Location())
	switch strings.ToLower(text) {
	case "now":
		return now, true
	case "today":
		return midnight, true
	case "yesterday":
		return midnight.AddDate(0, 0, -1), true
	}
	if match := epochTime.FindStringSubmatch(text); match != nil {
		n, _ := strconv.ParseInt(match[1], 10, 64) // It has at most 13 digits.
		if len(match[1]) == 10 {
			return time.Unix(n, 0), true
		}
		return time.UnixMilli(n), true
	}
	if ago, ok := parseAge(strings.TrimSuffix(text, " ago")); ok {
		return now.Add(-ago), true
	}
	for _, layout := range timeLayouts {
		if t, err := time.ParseInLocation(layout, strings.Replace(text, " ", "T", 1), now.Location()); err == nil {
			return t, true
		}
	}
	return time.Time{}, false
}

// weeksAndDays limits the digits, so that the sum stays within the 292 years of a time.Duration.
var weeksAndDays = regexp.MustCompile(`^(?:(\d{1,3})w)?(?:(\d{1,4}(?:\.\d+)?)d)?(.*)$`)

// parseAge is time.ParseDuration with the units w and d, of 168 and 24 hours.
func parseAge(text string) (time.Duration, bool) {
	match := weeksAndDays.FindStringSubmatch(text)
	if text == "" || match == nil {
		return 0, false
	}
	rest, err := time.ParseDuration(cmp.Or(match[3], "0s"))
	weeks, _ := strconv.ParseFloat(match[1], 64) // A unit that is missing counts 0.
	days, _ := strconv.ParseFloat(match[2], 64)
	age := time.Duration((7*weeks+days)*float64(24*time.Hour)) + rest
	return age, err == nil && rest >= 0 && age >= 0
}

// BeforeEnd is the position so many offsets before the end of each partition, or its start if that is nearer.
func BeforeEnd(offsets int64, committed bool) Position {
	list := func(ctx context.Context, a *kadm.Client, topics ...string) (kadm.ListedOffsets, error) {
		starts, err := a.ListStartOffsets(ctx, topics...)
		if err != nil {
			return nil, err
		}
		ends, err := client.AtEnd(committed).List(ctx, a, topics...)
		if err != nil {
			return nil, err
		}
		ends.Each(func(o kadm.ListedOffset) {
			start, _ := starts.Lookup(o.Topic, o.Partition)
			o.Offset = max(o.Offset-offsets, start.Offset)
			o.LeaderEpoch = -1
			o.Err = cmp.Or(o.Err, start.Err)
			ends[o.Topic][o.Partition] = o
		})
		return ends, nil
	}
	return Position{Start: client.Start{Offset: kgo.NewOffset().AtEnd().Relative(-offsets), List: list}, offset: -1}
}
