// SPDX-License-Identifier: Apache-2.0

package manifest

import (
	"slices"
	"strings"
	"unicode"

	"go.yaml.in/yaml/v3"

	"gregor/internal/client/units"
	"gregor/internal/config"
)

// reader turns nodes into declarations. After a problem its methods return zero values and go on, so that one run
// reports several. Scalars are taken as written: a topic may be called no, 007 or 1.10.
type reader struct {
	problems Problems
	declared map[string]int // the line of each declaration
	acls     int
	sources  Sources
}

// field is a key with its value. Its zero value stands for a key that is missing.
type field struct {
	line int
	key  string
	node *yaml.Node // never an alias
}

func (f field) given() bool { return f.node != nil }

// pairs returns the fields of a mapping in their order, followed by those that << adds.
func (r *reader) pairs(f field) []field {
	if isNull(f.node) {
		return nil
	}
	if f.node.Kind != yaml.MappingNode {
		r.problems.Addf(f.line, "%s: expected lines of the form key: value", f.key)
		return nil
	}

	var own, merged []field
	lines := map[string]int{}
	for pair := range slices.Chunk(f.node.Content, 2) {
		next := field{pair[0].Line, resolve(pair[0]).Value, resolve(pair[1])}
		switch {
		case lines[next.key] > 0:
			r.problems.Addf(next.line, "%s is already given in %s", next.key, r.sources.mention(lines[next.key], next.line))
		case pair[0].Tag == "!!merge":
			for _, source := range items(next) {
				merged = append(merged, r.pairs(source)...)
			}
		default:
			own = append(own, next)
		}
		lines[next.key] = next.line
	}

	for _, next := range merged {
		if lines[next.key] == 0 {
			lines[next.key] = next.line
			own = append(own, next)
		}
	}
	return own
}

// keyHints has the keys that other tools use in place of ours.
var keyHints = map[string]string{
	"replicationFactor": "replicas", "replication_factor": "replicas", "replication-factor": "replicas", "replication": "replicas",
	"settings": "config", "password": "passwordFile", "operations": "allow",
}

// fields returns the fields of a mapping that may have the given keys. Keys that begin with x- are for anchors.
func (r *reader) fields(f field, keys ...string) map[string]field {
	found := map[string]field{}
	for _, next := range r.pairs(f) {
		switch {
		case slices.Contains(keys, next.key):
			found[next.key] = next
		case !strings.HasPrefix(next.key, "x-") && len(r.problems) <= shownProblems:
			r.problems.Addf(next.line, "there is no key %.100q in %s; %s", next.key, f.key, suggestKey(next.key, keys))
		}
	}
	return found
}

func suggestKey(given string, keys []string) string {
	for _, near := range []string{keyHints[given], config.Nearest(given, keys)} {
		if slices.Contains(keys, near) {
			return "did you mean " + near + "?"
		}
	}
	return "expected " + strings.Join(keys, ", ")
}

// items returns the items of a list. A single value is a list of one.
func items(f field) (list []field) {
	if isNull(f.node) {
		return nil
	}
	if f.node.Kind != yaml.SequenceNode {
		return []field{f}
	}

	for _, n := range f.node.Content {
		list = append(list, field{n.Line, f.key, resolve(n)})
	}
	return list
}

// text returns a scalar, and whether there is one.
func (r *reader) text(f field) (string, bool) {
	switch {
	case !f.given():
	case isNull(f.node):
		r.problems.Addf(f.line, "%s has no value", f.key)
	case f.node.Kind != yaml.ScalarNode:
		r.problems.Addf(f.line, "%s: expected a single value", f.key)
	default:
		return f.node.Value, true
	}
	return "", false
}

// name returns a scalar that is not empty. What word processors add to a text would silently make it another name.
func (r *reader) name(f field) string {
	name, ok := r.text(f)
	switch {
	case !ok:
	case name == "":
		r.problems.Addf(f.line, "%s is empty", f.key)
	case f.node.Style&(yaml.SingleQuotedStyle|yaml.DoubleQuotedStyle) == 0 && needsQuotes(name):
		r.problems.Addf(f.line, "%s: %+.100q has typographic quotes or invisible characters; remove them, or put it in plain quotes", f.key, name)
	default:
		return name
	}
	return ""
}

func needsQuotes(name string) bool {
	return strings.ContainsAny(name, "“”„‘’«»") || strings.ContainsFunc(name, func(r rune) bool { return !unicode.IsPrint(r) })
}

func (r *reader) flag(f field) bool {
	text, ok := r.text(f)
	word := strings.ToLower(text)
	if ok && !slices.Contains([]string{"true", "yes", "on", "false", "no", "off"}, word) {
		r.problems.Addf(f.line, "%s: expected true or false, not %.100q", f.key, text)
	}
	return word == "true" || word == "yes" || word == "on"
}

// count returns a number from 1 to most, or 0 if it is missing or -1, which Kafka's tools take for the default.
func (r *reader) count(f field, most int64) int {
	text, ok := r.text(f)
	if !ok || text == "-1" {
		return 0
	}

	n, ok := units.Whole(text)
	if !ok || n < 1 || n > most {
		r.problems.Addf(f.line, "%s: expected a whole number from 1 to %d, not %.100q", f.key, most, text)
		return 0
	}
	return int(n)
}
