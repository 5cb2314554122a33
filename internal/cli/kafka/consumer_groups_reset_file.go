// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"gregor/internal/base/lazyregexp"
	"gregor/internal/cli/kafka/java"
	"gregor/internal/client"
)

// readPlan reads --from-file: topic,partition,offset for a single group, or
// group,topic,partition,offset.
//
// Differs from Kafka: blank lines and spaces around values are passed over, and
// what is wrong is told with its line.
func (t *groupsTool) readPlan() (map[string]map[client.TopicPartition]int64, error) {
	raw, err := readInput(t.fromFile.Value())
	if err != nil {
		return nil, fmt.Errorf("java.io.IOException: %w", err)
	}
	text := strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(raw))
	rows := csv.NewReader(strings.NewReader(text))
	rows.FieldsPerRecord, rows.TrimLeadingSpace, rows.LazyQuotes = -1, true, true
	plan := map[string]map[client.TopicPartition]int64{}
	for {
		f, err := rows.Read()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", t.fromFile.Value(), err)
		}
		group, tp, offset, err := t.planRow(f)
		line, _ := rows.FieldPos(0)
		if err != nil {
			return nil, fmt.Errorf("%s, line %d: %w", t.fromFile.Value(), line, err)
		}
		if offset < 0 { // Kafka's status is 1 here, and only here
			return nil, java.Failf("%s, line %d: the offset %d is negative", t.fromFile.Value(), line, offset)
		}
		if group == "" {
			continue
		}
		if plan[group] == nil {
			plan[group] = map[client.TopicPartition]int64{}
		}
		plan[group][tp] = offset
	}
	if len(plan) == 0 {
		return nil, fmt.Errorf("%s holds no offsets", t.fromFile.Value())
	}
	return plan, nil
}

// planRow reads a row of a plan; the group is "" when the row is blank.
func (t *groupsTool) planRow(f []string) (group string, tp client.TopicPartition, offset int64, err error) {
	for i := range f {
		f[i] = strings.TrimSpace(f[i])
	}
	if strings.Join(f, "") == "" {
		return "", tp, 0, nil
	}
	if len(f) == 3 && len(t.group.Values) == 1 {
		f = append([]string{t.group.Values[0]}, f...)
	}
	if len(f) != 4 {
		form := "group,topic,partition,offset"
		if len(t.group.Values) == 1 {
			form = "[group,]topic,partition,offset"
		}
		return "", tp, 0, fmt.Errorf("%q is not %s", strings.Join(f, ","), form)
	}
	if f[0] == "" || f[1] == "" {
		return "", tp, 0, fmt.Errorf("%q lacks a name", strings.Join(f, ","))
	}
	p, err := strconv.ParseInt(f[2], 10, 32)
	if err != nil {
		return "", tp, 0, fmt.Errorf("the partition %q is not a number", f[2])
	}
	if offset, err = strconv.ParseInt(f[3], 10, 64); err != nil {
		return "", tp, 0, fmt.Errorf("the offset %q is not a number", f[3])
	}
	return f[0], client.TopicPartition{Topic: f[1], Partition: int32(p)}, offset, nil
}

var dateTime = lazyregexp.New(`^(\d+)-(\d+)-(\d+)T(\d+):(\d+):(\d+)\.(\d+)(?:Z|([+-])(\d\d?)(?::?(\d\d))?)$`)

// parseDateTime reads 2026-01-02T03:04:05.678 with Z, +01:00, +01 or nothing
// (UTC) after it. Numbers may have fewer digits; what follows the point is
// milliseconds, so that .5 is five of them.
func parseDateTime(s string) (int64, error) {
	day, clock, _ := strings.Cut(s, "T")
	if day == "" || clock == "" {
		return 0, errors.New("Error parsing timestamp. It does not contain a 'T' according to ISO8601 format")
	}
	if !strings.ContainsAny(clock, "+-Z") {
		s += "Z"
	}
	m := dateTime().FindStringSubmatch(s)
	wrong := fmt.Errorf("Unparseable date: %q", s)
	if m == nil {
		return 0, wrong
	}
	var n [11]int
	for i, word := range m {
		n[i], _ = strconv.Atoi(word) // 0 where there is no number
	}
	wallClock := [6]int(n[1:7])
	millis, zoneHours, zoneMinutes := n[7], n[9], n[10]
	ts := time.Date(n[1], time.Month(n[2]), n[3], n[4], n[5], n[6], millis*int(time.Millisecond), time.UTC)
	// time.Date carries what is out of range into the next field, so an invalid date comes back as another.
	valid := wallClock == [6]int{ts.Year(), int(ts.Month()), ts.Day(), ts.Hour(), ts.Minute(), ts.Second()}
	if !valid || millis > 999 || zoneHours > 23 || zoneMinutes > 59 {
		return 0, wrong
	}
	zone := time.Duration(zoneHours)*time.Hour + time.Duration(zoneMinutes)*time.Minute
	if m[8] == "-" {
		zone = -zone
	}
	return ts.Add(-zone).UnixMilli(), nil
}
