// SPDX-License-Identifier: Apache-2.0

package connect

import (
	"maps"
	"math"
	"strconv"
	"strings"
	"time"
)

// Config holds the properties of a plugin, by name. A plugin gets its properties validated, with
// secrets resolved and defaults filled in. So the getters return no errors, and a missing or
// malformed value gives the zero value. As in Kafka, the getters ignore surrounding white space.
// Index the map to get the exact text.
type Config map[string]string

// Has reports whether the property is set and not blank.
func (c Config) Has(name string) bool { return c.String(name) != "" }

// String returns the named property without surrounding white space, or "" if the property is not
// set.
func (c Config) String(name string) string { return strings.TrimSpace(c[name]) }

// Bool reports whether the named property is "true", ignoring case.
func (c Config) Bool(name string) bool { return strings.EqualFold(c.String(name), "true") }

// Int returns the value of an INT or SHORT property, or 0 if the property is missing or malformed.
func (c Config) Int(name string) int { return int(c.Int64(name)) }

// Int64 returns the value of a LONG property, or 0 if the property is missing or malformed.
func (c Config) Int64(name string) int64 {
	n, _ := strconv.ParseInt(c.String(name), 10, 64)
	return n
}

// Float returns the value of a DOUBLE property, or 0 if the property is missing or malformed.
func (c Config) Float(name string) float64 {
	f, _ := strconv.ParseFloat(c.String(name), 64)
	return f
}

// Millis reads the named property as a number of milliseconds, and returns that duration, capped at
// about 292 years.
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

// Prefixed returns the properties whose names begin with prefix, with the prefix removed from each
// name.
func (c Config) Prefixed(prefix string) Config {
	found := Config{}
	for name, value := range c {
		if rest, ok := strings.CutPrefix(name, prefix); ok && rest != "" {
			found[rest] = value
		}
	}
	return found
}

// With returns a copy of the configuration in which the named property has the given value.
func (c Config) With(name, value string) Config {
	changed := make(Config, len(c)+1)
	maps.Copy(changed, c)
	changed[name] = value
	return changed
}

// Repeat returns n copies of the configuration. A connector whose tasks are all alike can return
// these copies from [Planner.Plan].
func (c Config) Repeat(n int) []Config {
	copies := make([]Config, n)
	for i := range copies {
		copies[i] = maps.Clone(c)
	}
	return copies
}
