// SPDX-License-Identifier: Apache-2.0

package recordtext

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"gregor/internal/base/jsontext"
)

const (
	hidden        = "••••"
	maxMaskedPath = 1000
)

// Mask hides fields. Where it cannot tell the fields of something apart, it hides the whole.
type Mask struct{ paths *regexp.Regexp }

// ParseMask reads patterns with commas between them. A pattern matches a part of a path such as
// value.address.street or headers.token in any case, * stands for anything, and arrays have no step.
func ParseMask(list string) (*Mask, error) {
	var patterns []string
	for pattern := range strings.FieldsFuncSeq(list, func(r rune) bool { return r == ',' || r == '\n' }) {
		// Another syntax would match nothing, and so reveal what it was meant to hide.
		pattern = strings.TrimSpace(pattern)
		if strings.ContainsAny(pattern, "[]$\"';/ \t") || strings.Trim(pattern, ".") != pattern {
			return nil, fmt.Errorf("%q is not a pattern such as card or address.*", pattern)
		}
		if pattern != "" {
			patterns = append(patterns, strings.ReplaceAll(regexp.QuoteMeta(withoutUnderscores(pattern)), `\*`, ".*"))
		}
	}
	if len(patterns) == 0 {
		return nil, errors.New("it names no field")
	}
	// The error messages of dead letters often quote the value.
	paths, err := regexp.Compile(`(?is)^headers\..*(errors|exception).*(message|stacktrace)|(^|\.)(` + strings.Join(patterns, "|") + `)(\.|$)`)
	return &Mask{paths}, err
}

// withoutUnderscores makes card_number match cardNumber, its name in the JSON of Protobuf.
func withoutUnderscores(name string) string { return strings.ReplaceAll(name, "_", "") }

func (m *Mask) hides(path string) bool { return m.paths.MatchString(withoutUnderscores(path)) }

// hasFields tells whether a text may be JSON or XML.
func hasFields(text []byte) bool { return bytes.ContainsAny(text, "{<") }

func (m *Mask) apply(path string, d Data) Data {
	if m == nil || d.Format == Null {
		return d
	}
	d.Problem = nil // It may quote the data.
	switch {
	case d.IsJSON && isContainer(d.Bytes):
		d.Bytes = m.appendMasked(nil, path, d.Bytes, 0)
	case path == "value", d.Format == Hex, hasFields(d.Bytes), m.hides(path + "."):
		return Data{Format: Masked, Bytes: []byte(hidden)}
	}
	return d
}

func (m *Mask) appendMasked(out []byte, path string, text []byte, depth int) []byte {
	if !isContainer(text) {
		path += "." // So address.* also hides an address that is one string.
	}
	if depth > maxDepth || len(path) > maxMaskedPath || m.hides(path) || (text[0] == '"' && hasFields(jsontext.Unquote(text))) {
		return append(out, `"`+hidden+`"`...)
	}
	if !isContainer(text) {
		return append(out, text...)
	}
	out = append(out, text[0])
	for name, value := range jsontext.Items(text) {
		inner := path
		if name != nil {
			out = append(out, name...)
			out = append(out, ':')
			inner += "." + string(jsontext.Unquote(name))
		}
		out = append(m.appendMasked(out, inner, value, depth+1), ',')
	}
	return append(bytes.TrimSuffix(out, []byte{','}), text[len(text)-1])
}
