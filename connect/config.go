// SPDX-License-Identifier: Apache-2.0

package connect

import (
	"maps"
	"math"
	"strconv"
	"strings"
	"time"
)

// Config holds properties. A plugin gets them validated, with secrets resolved and defaults filled in,
// so the getters return no errors: a missing or malformed value gives the zero value.
// Getters ignore surrounding white space, as Kafka does; index the map for the exact text.
type Config map[string]string

// Has reports whether the property is set and not blank.
func (c Config) Has(name string) bool { return c.String(name) != "" }

// String returns the property as text.
func (c Config) String(name string) string { return strings.TrimSpace(c[name]) }

// Bool returns a BOOLEAN property.
func (c Config) Bool(name string) bool { return strings.EqualFold(c.String(name), "true") }

// Int returns an INT or SHORT property.
func (c Config) Int(name string) int { return int(c.Int64(name)) }

// Int64 returns a LONG property.
func (c Config) Int64(name string) int64 {
	n, _ := strconv.ParseInt(c.String(name), 10, 64)
	return n
}

// Float returns a DOUBLE property.
func (c Config) Float(name string) float64 {
	f, _ := strconv.ParseFloat(c.String(name), 64)
	return f
}

// Millis returns a number of milliseconds as a duration, capped at about 292 years.
func (c Config) Millis(name string) time.Duration {
	const limit = math.MaxInt64 / int64(time.Millisecond)
	return time.Duration(max(-limit, min(limit, c.Int64(name)))) * time.Millisecond
}

// List returns the non-empty items of a comma-separated property.
func (c Config) List(name string) []string {
	var items []string
	for item := range strings.SplitSeq(c[name], ",") {
		item = strings.TrimSpace(item)
		if item != "" {
			items = append(items, item)
		}
	}
	return items
}

// Prefixed returns the properties whose names begin with prefix, without it.
func (c Config) Prefixed(prefix string) Config {
	found := Config{}
	for name, value := range c {
		if rest, ok := strings.CutPrefix(name, prefix); ok && rest != "" {
			found[rest] = value
		}
	}
	return found
}

// With returns a copy with one property set.
func (c Config) With(name, value string) Config {
	changed := make(Config, len(c)+1)
	maps.Copy(changed, c)
	changed[name] = value
	return changed
}

// Repeat returns n copies: the plan of a connector whose tasks are all alike.
func (c Config) Repeat(n int) []Config {
	copies := make([]Config, n)
	for i := range copies {
		copies[i] = maps.Clone(c)
	}
	return copies
}
