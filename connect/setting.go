// SPDX-License-Identifier: Apache-2.0

package connect

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// The types of a [Setting], named as in Kafka's ConfigDef.
const (
	SettingString   = "STRING"
	SettingBoolean  = "BOOLEAN"
	SettingShort    = "SHORT"
	SettingInt      = "INT"
	SettingLong     = "LONG"
	SettingDouble   = "DOUBLE"
	SettingList     = "LIST"
	SettingClass    = "CLASS"
	SettingPassword = "PASSWORD" // hidden in logs, traces and views
)

// Setting defines one property. Validation, the REST API and the reference pages all come from it.
// A property without a Setting is hidden if it may be a credential. So is one whose Setting stands for a prefix and has no Type.
type Setting struct {
	Name       string // a name that ends in ".*" stands for all properties with that prefix
	Type       string // empty: SettingString
	Default    string
	Doc        string
	Group      string
	Importance string // HIGH, MEDIUM or LOW; empty: HIGH if required, else MEDIUM
	Required   bool
	Ignored    bool // known from the Java class but without effect here; its use is logged

	OneOf   []string                 // the allowed values, in any case; the plugin gets this spelling
	Check   func(value string) error // called with trimmed, non-empty values of the right type
	Choices func(Config) []string    // suggestions for forms, not enforced
}

// Between returns a [Setting.Check] for whole numbers from low to high.
func Between(low, high int64) func(string) error {
	return func(value string) error {
		switch n, err := strconv.ParseInt(value, 10, 64); {
		case err != nil:
			return errors.New("must be a whole number")
		case n < low:
			return fmt.Errorf("must be at least %d", low)
		case n > high:
			return fmt.Errorf("must be no more than %d", high)
		}
		return nil
	}
}

// AtLeast returns a [Setting.Check] for whole numbers from low upwards.
func AtLeast(low int64) func(string) error { return Between(low, 1<<63-1) }

// Configure validates properties and returns a copy with the defaults filled in, even if some are wrong.
// The error joins a [*SettingError] for each wrong one. Unknown properties are kept.
func (p Plugin) Configure(properties map[string]string) (Config, error) {
	c := make(Config, len(properties)+len(p.Settings))
	maps.Copy(c, properties)

	var defaults Config
	if p.Defaults != nil {
		defaults = p.Defaults(maps.Clone(c))
	}

	var errs []error
	for _, s := range p.Settings {
		if value, ok := defaults[s.Name]; ok {
			s.Default = value
		}
		if !s.Ignored && !strings.HasSuffix(s.Name, ".*") {
			errs = append(errs, s.apply(c))
		}
	}
	if err := errors.Join(errs...); err != nil || p.Validate == nil {
		return c, err
	}
	return c, p.Validate(c)
}

func (s Setting) apply(c Config) error {
	_, given := c[s.Name]
	if s.Default != "" && (!given || (!c.Has(s.Name) && !s.allowsBlank())) {
		c[s.Name] = s.Default
	}
	value := c.String(s.Name)
	if value == "" {
		if s.Required {
			return &SettingError{s.Name, fmt.Sprintf("Missing required configuration %q which has no default value.", s.Name)}
		}
		return nil
	}
	if i := slices.IndexFunc(s.OneOf, func(choice string) bool { return strings.EqualFold(choice, value) }); i >= 0 {
		value, c[s.Name] = s.OneOf[i], s.OneOf[i]
	}
	reason := s.problem(value)
	if reason == "" {
		return nil
	}
	if s.Type == SettingPassword {
		value = "[hidden]"
	}
	return &SettingError{s.Name, fmt.Sprintf("Invalid value %s for configuration %s: %s", value, s.Name, reason)}
}

// allowsBlank reports whether a blank value is a value, and not a request for the default.
func (s Setting) allowsBlank() bool {
	return len(s.OneOf) == 0 && slices.Contains([]string{"", SettingString, SettingList, SettingPassword}, s.Type)
}

func (s Setting) problem(value string) string {
	var err error
	switch s.Type {
	case SettingBoolean:
		if !strings.EqualFold(value, "true") && !strings.EqualFold(value, "false") {
			return "Expected value to be either true or false"
		}
	case SettingShort:
		_, err = strconv.ParseInt(value, 10, 16)
	case SettingInt:
		_, err = strconv.ParseInt(value, 10, 32)
	case SettingLong:
		_, err = strconv.ParseInt(value, 10, 64)
	case SettingDouble:
		_, err = strconv.ParseFloat(value, 64)
	}
	if err != nil {
		return "Not a number of type " + s.Type
	}
	if len(s.OneOf) > 0 && !slices.Contains(s.OneOf, value) {
		return "String must be one of: " + strings.Join(s.OneOf, ", ")
	}
	if s.Check != nil {
		if err := s.Check(value); err != nil {
			return err.Error()
		}
	}
	return ""
}
