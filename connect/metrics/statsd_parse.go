// SPDX-License-Identifier: Apache-2.0

package metrics

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"gregor/internal/base/textfile"
)

const (
	batchPoints    = 2000
	maxStatsDBytes = 8192 // of a line; DogStatsD clients send no larger packets
)

// parseStatsD reads NAME[,TAG=VALUE…]:VALUE[:VALUE…]|TYPE[|@RATE][|#TAG[:VALUE],…][|TSECONDS].
// signed is the value of statsd.signed.gauges.
func parseStatsD(line, signed string, labels map[string]any, now time.Time) (points []point, _ error) {
	line = strings.Trim(line, " \t\r\x00"+textfile.Mark)
	if line == "" {
		return nil, nil
	}
	if len(line) > maxStatsDBytes || !utf8.ValidString(line) {
		return nil, fmt.Errorf("a line must be UTF-8 of at most %d bytes", maxStatsDBytes)
	}
	fields := strings.Split(line, "|")
	name, values, _ := strings.Cut(fields[0], ":")
	name, tags, _ := strings.Cut(name, ",")
	if len(fields) < 2 || name == "" || values == "" {
		return nil, errors.New("expected NAME:VALUE|TYPE")
	}
	p := point{name: name, labels: maps.Clone(labels), time: now}
	addTags(p.labels, tags, "=")
	rate, err := p.readOptions(fields[2:])
	if err != nil {
		return nil, err
	}
	if fields[1] == "s" {
		p.kind = "set"
		p.value = 1
		p.labels["member"] = values
		return []point{p}, nil
	}
	for value := range strings.SplitSeq(values, ":") {
		value = strings.TrimSpace(value)
		if err := p.setStatsDValue(value, fields[1], rate); err != nil {
			return nil, err
		}
		if p.kind == "gauge" && isChange(value, signed, fields[2:]) {
			p.kind = "gauge_change"
		}
		points = append(points, p)
	}
	return points, nil
}

// isChange reports whether a gauge's value is added to the last one. DogStatsD has no such values, so there a minus is just a sign.
func isChange(value, signed string, options []string) bool {
	switch {
	case signed == "value" || (value[0] != '+' && value[0] != '-'):
		return false
	case signed == "change" || value[0] == '+':
		return true
	}
	return !slices.ContainsFunc(options, func(field string) bool { return field != "" && field[0] != '@' })
}

// addTags joins the different values of a repeated name with commas, which a tag cannot contain.
func addTags(labels map[string]any, tags, separator string) {
	lists := map[string][]string{}
	for tag := range strings.SplitSeq(tags, ",") {
		if name, value, _ := strings.Cut(tag, separator); name != "" && !slices.Contains(lists[name], value) {
			lists[name] = append(lists[name], value)
		}
	}
	for name, list := range lists {
		labels[name] = strings.Join(list, ",")
	}
}

// readOptions skips unknown fields, since DogStatsD keeps adding them.
func (p *point) readOptions(fields []string) (rate float64, err error) {
	rate = 1
	for _, field := range fields {
		switch {
		case field == "":
		case field[0] == '#':
			addTags(p.labels, field[1:], ":")
		case field[0] == '@':
			if rate, err = strconv.ParseFloat(field[1:], 64); err != nil || !(0 < rate && rate <= 1) {
				return 0, errors.New("the sample rate must be above 0 and at most 1")
			}
		case field[0] == 'T':
			seconds, err := strconv.ParseUint(field[1:], 10, 36)
			if err != nil {
				return 0, errors.New("the timestamp must be in seconds since 1970")
			}
			p.time = time.Unix(int64(seconds), 0)
		}
	}
	return rate, nil
}

func (p *point) setStatsDValue(value, kind string, rate float64) (err error) {
	if p.value, err = strconv.ParseFloat(value, 64); err != nil || !isFinite(p.value) {
		return fmt.Errorf("the value %.40q is not a number", value)
	}
	switch kind {
	case "c", "m":
		p.kind, p.value = "count", p.value/rate
	case "g":
		p.kind = "gauge"
	case "ms", "h", "d":
		p.kind = "observation"
		if kind == "ms" {
			p.unit = "ms"
		}
		if rate < 1 {
			p.labels["sample_rate"] = strconv.FormatFloat(rate, 'g', -1, 64)
		}
	default:
		return fmt.Errorf("the type %.40q is not c, g, ms, h, d or s", kind)
	}
	return nil
}
