// SPDX-License-Identifier: Apache-2.0

package config

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// groupBound has the broker properties that limit a group's property; "" for none.
type groupBound struct{ name, least, most string }

// groupBounds has all group properties with such limits.
var groupBounds = func() []groupBound {
	bounds := []groupBound{
		{"share.record.lock.duration.ms", "group.share.min.record.lock.duration.ms", "group.share.max.record.lock.duration.ms"},
		{"share.delivery.count.limit", "group.share.min.delivery.count.limit", "group.share.max.delivery.count.limit"},
		{"share.partition.max.record.locks", "group.share.min.partition.max.record.locks", "group.share.max.partition.max.record.locks"},
		{"streams.num.standby.replicas", "", "group.streams.max.standby.replicas"},
		{"streams.num.warmup.replicas", "", "group.streams.max.warmup.replicas"},
		{"streams.task.offset.interval.ms", "group.streams.min.task.offset.interval.ms", ""},
	}
	for _, kind := range []string{"consumer", "share", "streams"} {
		for _, what := range []string{"heartbeat.interval.ms", "session.timeout.ms", "assignment.interval.ms"} {
			bounds = append(bounds, groupBound{kind + "." + what, "group." + kind + ".min." + what, "group." + kind + ".max." + what})
		}
	}
	return bounds
}()

// ValidateGroup checks a group's own configs; the error is an *InvalidError. Intervals and timeouts
// must be within the broker's limits, and consistent with one another.
func (s *Settings) ValidateGroup(overrides map[string]string) error {
	problems := Groups.validate(overrides)
	if len(problems) > 0 {
		return invalid(problems)
	}
	all := overlay(s.broker.groupDefaults, overrides)
	get := func(name string) int64 {
		n, _ := strconv.ParseInt(strings.TrimSpace(all[name]), 10, 64)
		return n
	}
	for _, b := range groupBounds {
		if _, given := overrides[b.name]; !given {
			continue
		}
		n := get(b.name)
		lo := s.long(b.least)
		hi := s.long(b.most)
		switch {
		case b.most == "" && n < lo:
			problems = append(problems, fmt.Errorf("%s must be greater than or equal to %d", b.name, lo))
		case b.least == "" && n > hi:
			problems = append(problems, fmt.Errorf("%s must be less than or equal to %d", b.name, hi))
		case b.least != "" && b.most != "" && (n < lo || n > hi):
			problems = append(problems, fmt.Errorf("%s must be in the range %d to %d inclusive.", b.name, lo, hi))
		}
	}
	if len(problems) > 0 {
		return invalid(problems)
	}

	for _, kind := range []string{"consumer", "share", "streams"} {
		beat, session := kind+".heartbeat.interval.ms", kind+".session.timeout.ms"
		given := overrides[beat] != "" || overrides[session] != ""
		if given && get(session) <= get(beat) {
			problems = append(problems, fmt.Errorf("%s must be greater than %s", session, beat))
		}
	}
	if name, given := overrides["streams.assignor.name"]; given {
		if known := assignorNames(s.list("group.streams.assignors")); !slices.Contains(known, strings.TrimSpace(name)) {
			problems = append(problems, fmt.Errorf("streams.assignor.name '%s' is not a registered task assignor; group.streams.assignors has %s",
				name, strings.Join(known, ", ")))
		}
	}
	if strings.HasPrefix(strings.TrimSpace(overrides["errors.deadletterqueue.topic.name"]), "__") {
		problems = append(problems, errors.New("errors.deadletterqueue.topic.name must not begin with __"))
	}
	return invalid(problems)
}

// Selectors are the client properties that a client metrics subscription can match.
var Selectors = []string{
	"client_id", "client_instance_id", "client_software_name", "client_software_version", "client_source_address", "client_source_port",
}

// Match is one condition of a client metrics subscription.
type Match struct {
	Selector string
	Pattern  *regexp.Regexp // must match the whole value
}

// ParseMatch reads the value of `match`. Differs from Kafka: patterns are Go's
// regular expressions, which have no look-around.
func ParseMatch(value string) ([]Match, error) {
	var out []Match
	for _, item := range SplitList(value) {
		name, pattern, ok := strings.Cut(item, "=")
		name = strings.TrimSpace(name)
		if !ok || !slices.Contains(Selectors, name) || strings.Contains(pattern, "=") {
			return nil, fmt.Errorf("illegal client matching pattern: %s", item)
		}
		re, err := regexp.Compile("^(?:" + strings.TrimSpace(pattern) + ")$")
		if err != nil {
			return nil, fmt.Errorf("illegal client matching pattern: %s: %w", item, err)
		}
		out = append(out, Match{Selector: name, Pattern: re})
	}
	return out, nil
}

// ValidateClientMetrics checks the configs of a subscription; the error is an
// *InvalidError. As in Kafka, names that are not known and an interval out of
// range make the request invalid, other faults the config.
func ValidateClientMetrics(values map[string]string) error {
	problems := ClientMetrics.validate(values)
	request := false
	for name, v := range values {
		p := ClientMetrics.Lookup(name)
		if p == nil {
			request = true
			continue
		}
		_, err := p.parse(v)
		request = request || (err == nil && p.Name == "interval.ms" && p.check(v) != nil)
	}
	if _, err := ParseMatch(values["match"]); err != nil {
		problems = append(problems, err)
	}
	if len(problems) == 0 {
		return nil
	}
	return &InvalidError{Problems: problems, Request: request}
}
