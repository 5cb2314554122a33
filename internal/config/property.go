// SPDX-License-Identifier: Apache-2.0

package config

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/base/lazyregexp"
	"gregor/internal/base/quantity"
)

// Type is a property's type. The numbers are those DescribeConfigs sends.
type Type int8

const (
	Boolean  Type = 1
	String   Type = 2
	Int      Type = 3
	Short    Type = 4
	Long     Type = 5
	Double   Type = 6
	List     Type = 7
	Class    Type = 8
	Password Type = 9
)

// String spells the type as Kafka's documentation does.
func (t Type) String() string {
	names := [...]string{"unknown", "boolean", "string", "int", "short", "long", "double", "list", "class", "password"}
	if t < 0 || int(t) >= len(names) {
		return names[0]
	}
	return names[t]
}

// Importance says how likely a property needs to be changed.
type Importance int8

const (
	High Importance = iota
	Medium
	Low
)

func (i Importance) String() string { return [...]string{"high", "medium", "low"}[i] }

// Mode says how a property can be changed while the broker runs.
type Mode int8

const (
	ReadOnly    Mode = iota // needs a restart
	PerBroker               // dynamic, for one broker only
	ClusterWide             // dynamic, for one broker or as the cluster's default
)

func (m Mode) String() string { return [...]string{"read-only", "per-broker", "cluster-wide"}[m] }

// Standing says whether and how Gregor uses a property.
type Standing int8

const (
	// Honoured: it works as described.
	Honoured Standing = iota
	// NoEffect: accepted; there is nothing like what it configures (thread pools, purgatories, the
	// JVM).
	NoEffect
	// NotBuilt: its feature is not built. Any value but the default is refused at the start and in
	// AlterConfigs.
	NotBuilt
)

func (s Standing) String() string {
	return [...]string{"honoured", "accepted, no effect", "not built: only the default is accepted"}[s]
}

// Listing says where a property is listed.
type Listing int8

const (
	// Always: in the reference, and in DescribeConfigs whether or not it is set.
	Always Listing = iota
	// OnlyWhenSet: in the reference, but in DescribeConfigs only when it is set, because tools expect Kafka's list there.
	OnlyWhenSet
	// Undocumented: an internal property of Kafka. It is not in the reference, and in DescribeConfigs only when it is set.
	Undocumented
)

// Property is one row of the table.
type Property struct {
	Name       string
	Type       Type
	Default    string // as a user would write it; not used if Null
	Null       bool   // the default is null: not set
	Valid      Valid
	Importance Importance
	Mode       Mode
	Listing    Listing
	// Undefined: Kafka's plug-ins read it, but it is none of Kafka's defined properties. It is shown
	// only when set, without its value.
	Undefined bool
	Standing  Standing
	// Path is set if the value names files or directories. Connectors are kept from them accordingly.
	Path PathUse
	// Scope decides which copies of a topic take a topic property. Other properties have none.
	Scope Scope
	// From names, for topic and group properties, the broker properties that
	// give the default, in order of precedence.
	From []Synonym
	Doc  string
}

// Synonym is another property that can set the value, and the factor that converts its unit into
// this property's unit.
type Synonym struct {
	Name  string
	Scale int64
}

// Sensitive reports whether the value must never be shown.
func (p *Property) Sensitive() bool { return p.Type == Password }

// Shown is the value as it may be printed or logged.
func (p *Property) Shown(raw string) string {
	if p.Sensitive() {
		return hidden
	}
	return raw
}

// A ValueError names a property, its value and what is wrong. The beginning of its text is Kafka's,
// which tools and tests look for.
type ValueError struct {
	Name   string
	Value  string
	Reason string
}

func (e *ValueError) Error() string {
	return fmt.Sprintf("Invalid value %s for configuration %s: %s", e.Value, e.Name, e.Reason)
}

func (p *Property) wrong(raw, reason string) error {
	return &ValueError{Name: p.Name, Value: p.Shown(raw), Reason: reason}
}

// Parse reads a value as Kafka does (surrounding blanks do not count) and
// checks it against the property's range. The result is a bool, string, int32,
// int16, int64, float64 or []string, by Type.
func (p *Property) Parse(raw string) (any, error) {
	v, err := p.parse(raw)
	if err != nil {
		return nil, err
	}
	if (p.Valid.ok != nil && !p.Valid.ok(v)) || (p.Valid.distinct && repeats(raw)) {
		return nil, p.wrong(raw, p.Valid.reason(v))
	}
	return v, nil
}

func (p *Property) parse(raw string) (any, error) {
	s := strings.TrimSpace(raw)
	switch p.Type {
	case Boolean:
		switch {
		case strings.EqualFold(s, "true"):
			return true, nil
		case strings.EqualFold(s, "false"):
			return false, nil
		}
		return nil, p.wrong(raw, "Expected value to be either true or false")
	case Int:
		return number(p, s, 32, func(n int64) any { return int32(n) })
	case Short:
		return number(p, s, 16, func(n int64) any { return int16(n) })
	case Long:
		return number(p, s, 64, func(n int64) any { return n })
	case Double:
		f, err := strconv.ParseFloat(withoutTypeSuffix(s), 64)
		if err != nil || math.IsNaN(f) {
			return nil, p.wrong(raw, "Not a number of type DOUBLE")
		}
		return f, nil
	case List:
		return withoutRepeats(SplitList(s)), nil
	default:
		return s, nil
	}
}

// withoutTypeSuffix turns 0.5d and 0.5f into 0.5. Java accepts these suffixes in a double.
func withoutTypeSuffix(s string) string {
	if n := len(s) - 1; n > 0 && strings.ContainsAny(s[n:], "dDfF") && strings.ContainsAny(s[n-1:n], "0123456789.") {
		return s[:n]
	}
	return s
}

func number(p *Property, s string, bits int, as func(int64) any) (any, error) {
	n, err := strconv.ParseInt(s, 10, bits)
	if err != nil {
		reason := "Not a number of type " + strings.ToUpper(p.Type.String()) + p.Valid.hint()
		if quantity.IsOwnSize(p.Name) && errors.Is(err, strconv.ErrSyntax) {
			reason += "; expected " + quantity.SizeForms
		}
		return nil, p.wrong(s, reason)
	}
	return as(n), nil
}

// SplitList splits a comma-separated list; blanks around items are removed, and an empty string is
// an empty list.
func SplitList(s string) []string {
	s = strings.TrimSpace(s)
	if s == "" {
		return nil
	}
	items := strings.Split(s, ",")
	for i := range items {
		items[i] = strings.TrimSpace(items[i])
	}
	return items
}

// withoutRepeats keeps the first of equal items, as Kafka does.
func withoutRepeats(l []string) []string {
	if len(l) < 2 {
		return l
	}
	seen := make(map[string]bool, len(l))
	return slices.DeleteFunc(l, func(s string) bool {
		again := seen[s]
		seen[s] = true
		return again
	})
}

// repeats reports whether a list names an item twice.
func repeats(list string) bool {
	items := SplitList(list)
	return len(withoutRepeats(slices.Clone(items))) < len(items)
}

// Canonical rewrites a valid value as DescribeConfigs shows it.
func (p *Property) Canonical(raw string) string {
	v, err := p.parse(raw)
	if err != nil {
		return raw
	}
	switch v := v.(type) {
	case bool:
		return strconv.FormatBool(v)
	case int32:
		return strconv.FormatInt(int64(v), 10)
	case int16:
		return strconv.FormatInt(int64(v), 10)
	case int64:
		return strconv.FormatInt(v, 10)
	case float64:
		return javaDouble(v)
	case []string:
		return strings.Join(v, ",")
	default:
		return v.(string)
	}
}

// javaDouble formats a double as Java's Double.toString does: plain between 10^-3 and 10^7,
// otherwise with an E, and always with a digit after the point.
func javaDouble(f float64) string {
	if math.IsInf(f, 0) {
		if f < 0 {
			return "-Infinity"
		}
		return "Infinity"
	}
	if a := math.Abs(f); a == 0 || (a >= 1e-3 && a < 1e7) {
		s := strconv.FormatFloat(f, 'f', -1, 64)
		if !strings.Contains(s, ".") {
			s += ".0"
		}
		return s
	}
	mantissa, exponent, _ := strings.Cut(strconv.FormatFloat(f, 'e', -1, 64), "e")
	if !strings.Contains(mantissa, ".") {
		mantissa += ".0"
	}
	n, _ := strconv.Atoi(exponent)
	return mantissa + "E" + strconv.Itoa(n)
}

// Valid is what a value must satisfy beside its type.
type Valid struct {
	// Text is the range as the reference page prints it.
	Text string
	// Why is the sentence of the refusal.
	Why string
	ok  func(v any) bool
	// whyFor replaces Why if the sentence depends on the value.
	whyFor func(v any) string
	// distinct refuses lists that name an item twice; elsewhere the repeated
	// item is dropped.
	distinct bool
}

func (v Valid) reason(value any) string {
	if v.whyFor != nil {
		return v.whyFor(value)
	}
	if v.Why != "" {
		return v.Why
	}
	return "Value must be in " + v.Text
}

func (v Valid) hint() string {
	if v.Text == "" {
		return ""
	}
	return " in " + v.Text
}

func asFloat(v any) float64 {
	switch n := v.(type) {
	case int32:
		return float64(n)
	case int16:
		return float64(n)
	case int64:
		return float64(n)
	case float64:
		return n
	}
	return math.NaN()
}

func plain(f float64) string { return strconv.FormatFloat(f, 'f', -1, 64) }

func atLeast(lo float64) Valid {
	return Valid{
		Text: "[" + plain(lo) + ",...]", Why: "Value must be at least " + plain(lo),
		ok: func(v any) bool { return asFloat(v) >= lo },
	}
}

func between(lo, hi float64) Valid {
	return Valid{
		Text: "[" + plain(lo) + ",...," + plain(hi) + "]",
		ok:   func(v any) bool { n := asFloat(v); return n >= lo && n <= hi },
		whyFor: func(v any) string {
			if asFloat(v) < lo {
				return atLeast(lo).Why
			}
			return "Value must be no more than " + plain(hi)
		},
	}
}

func betweenOr(lo, hi, other float64) Valid {
	return Valid{
		Text: "[" + plain(lo) + ",...," + plain(hi) + "] or " + plain(other),
		Why:  "Value must be between " + plain(lo) + " and " + plain(hi) + " or equal to " + plain(other),
		ok:   func(v any) bool { n := asFloat(v); return n == other || (n >= lo && n <= hi) },
	}
}

func oneOf(words ...string) Valid {
	return Valid{
		Text: "[" + strings.Join(words, ", ") + "]", Why: "String must be one of: " + strings.Join(words, ", "),
		ok: func(v any) bool { return slices.Contains(words, v.(string)) },
	}
}

func oneOfFold(words ...string) Valid {
	return Valid{
		Text: "(case insensitive) [" + strings.Join(words, ", ") + "]",
		Why:  "String must be one of (case insensitive): " + strings.Join(words, ", "),
		ok: func(v any) bool {
			return slices.ContainsFunc(words, func(w string) bool { return strings.EqualFold(w, v.(string)) })
		},
	}
}

func nonEmpty() Valid {
	return Valid{Text: "non-empty string", Why: "String must be non-empty", ok: func(v any) bool { return v.(string) != "" }}
}

// listOf allows lists of words; an empty list where empty says so.
func listOf(empty bool, words ...string) Valid {
	text := "[" + strings.Join(words, ", ") + "]"
	if empty {
		text += ", may be empty"
	}
	return Valid{
		Text: text, Why: "String must be one of: " + strings.Join(words, ", "),
		ok: func(v any) bool {
			l := v.([]string)
			if len(l) == 0 {
				return empty
			}
			return !slices.ContainsFunc(l, func(s string) bool { return !slices.Contains(words, s) })
		},
	}
}

// anyList allows lists of non-empty items.
func anyList(empty bool) Valid {
	text := "items, none empty"
	if !empty {
		text = "at least one item, none empty"
	}
	return Valid{
		Text: text, Why: "must be a list of " + text,
		ok: func(v any) bool {
			l := v.([]string)
			return (empty || len(l) > 0) && !slices.Contains(l, "")
		},
	}
}

// distinctList allows lists of non-empty items that all differ.
func distinctList() Valid {
	v := anyList(true)
	v.Text = "items, none empty, none twice"
	v.Why = "must be a list of items, none empty, none twice"
	v.distinct = true
	return v
}

// replicaPairs is the form of the throttled replica lists: "*" or
// partition:broker,partition:broker,… As in Kafka, an item may be empty.
func replicaPairs() Valid {
	return Valid{
		Text: "* or [partitionId]:[brokerId],[partitionId]:[brokerId],...",
		Why:  "must be the literal '*' or a list of replicas in the following format: [partitionId]:[brokerId],[partitionId]:[brokerId],...",
		ok: func(v any) bool {
			l := v.([]string)
			if len(l) == 0 || (len(l) == 1 && (l[0] == "*" || l[0] == "none")) {
				return true
			}
			return !slices.ContainsFunc(l, func(s string) bool {
				p, b, found := strings.Cut(s, ":")
				return s != "" && (!found || !digits(p) || !digits(b))
			})
		},
	}
}

func digits(s string) bool {
	return s != "" && !strings.ContainsFunc(s, func(r rune) bool { return r < '0' || r > '9' })
}

// duration is an ISO 8601 duration as Java reads it, without a sign.
var duration = lazyregexp.New(`(?i)^P(\d+D)?(T(\d+H)?(\d+M)?(\d+([.,]\d{0,9})?S)?)?$`)

// offsetReset is share.auto.offset.reset: latest, earliest or an ISO duration
// that goes back from now.
func offsetReset() Valid {
	const words = "[latest, earliest, by_duration:PnDTnHnMn.nS]"
	return Valid{
		Text: words, Why: "must be one of " + words,
		ok: func(v any) bool {
			back, byDuration := strings.CutPrefix(v.(string), "by_duration:")
			if !byDuration {
				return v == "latest" || v == "earliest"
			}
			// The expression also matches durations without a number, and with nothing after the T.
			return duration().MatchString(back) && strings.ContainsAny(back, "0123456789") && !strings.HasSuffix(strings.ToUpper(back), "T")
		},
	}
}
