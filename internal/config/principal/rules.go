// SPDX-License-Identifier: Apache-2.0

// Package principal names those who connect.
package principal

import (
	"fmt"
	"strings"

	"gregor/internal/base/javaregexp"
)

// Rules are those of ssl.principal.mapping.rules: they make a user's name from the distinguished
// name of the client's certificate. The first rule that matches all of it counts.
type Rules struct{ rules []rule }

// rule is RULE:pattern/replacement/case; without a pattern it is DEFAULT, which leaves the name as it is.
type rule struct {
	text        string
	pattern     *javaregexp.Pattern
	replacement string
	toCase      func(string) string
}

// ParseRules reads the setting; its parts are joined by commas, as if they were one text. Without
// any, the rule is DEFAULT. A single empty text has no rule, so that no name is ever found.
func ParseRules(rules []string) (*Rules, error) {
	if rules == nil {
		rules = []string{"DEFAULT"}
	}
	r := &Rules{}
	for rest := strings.TrimSpace(strings.Join(rules, ",")); rest != ""; {
		var text string
		text, rest = cut(rest)
		if text == "" {
			continue
		}
		one, err := parseRule(text)
		if err != nil {
			return nil, fmt.Errorf("ssl.principal.mapping.rules: the rule %q is invalid: %w", text, err)
		}
		r.rules = append(r.rules, one)
	}
	return r, nil
}

// cut splits off the first rule. Commas within a pattern or a replacement belong to them.
func cut(rules string) (first, rest string) {
	from := 0
	if pattern, replacement, ok := parts(rules); ok {
		from = len("RULE:") + len(pattern) + 1 + len(replacement) + 1
	}
	first, rest = rules, ""
	if comma := strings.IndexByte(rules[from:], ','); comma >= 0 {
		first, rest = rules[:from+comma], rules[from+comma+1:]
	}
	return strings.TrimSpace(first), strings.TrimSpace(rest)
}

// parts returns what stands before each of the two slashes that a backslash does not precede.
func parts(rule string) (pattern, replacement string, ok bool) {
	rest, ok := strings.CutPrefix(rule, "RULE:")
	if !ok {
		return "", "", false
	}
	var found [2]string
	for i := range found {
		at := 0
		for at < len(rest) && rest[at] != '/' {
			if rest[at] == '\\' {
				at++
			}
			at++
		}
		if at >= len(rest) {
			return "", "", false
		}
		found[i], rest = rest[:at], rest[at+1:]
	}
	return found[0], found[1], true
}

func parseRule(text string) (rule, error) {
	if text == "DEFAULT" {
		return rule{text: text}, nil
	}
	pattern, replacement, ok := parts(text)
	if !ok {
		return rule{}, fmt.Errorf("it must be DEFAULT or RULE:pattern/replacement/, with L or U at the end for lower or upper case")
	}
	r := rule{text: text, replacement: replacement}
	switch end := text[len("RULE:")+len(pattern)+1+len(replacement)+1:]; end {
	case "":
	// Differs from Kafka: letters that become several in the other case stay as they are (ß).
	case "L":
		r.toCase = strings.ToLower
	case "U":
		r.toCase = strings.ToUpper
	default:
		return rule{}, fmt.Errorf("%q follows the last slash, where only L or U may stand", end)
	}
	var err error
	if r.pattern, err = javaregexp.Compile(pattern); err != nil {
		return rule{}, err
	}
	r.replacement = escapeMissing(replacement, r.pattern.Groups())
	return r, nil
}

// escapeMissing makes plain text of references to groups that the pattern does not have. Kafka does
// so only for patterns with groups; without any, a reference is an error when a name is mapped.
func escapeMissing(replacement string, groups int) string {
	if groups == 0 {
		return replacement
	}
	var out strings.Builder
	for i := 0; i < len(replacement); i++ {
		last := i+1 == len(replacement)
		switch {
		case replacement[i] == '\\' && !last:
			out.WriteByte('\\')
			i++
		case replacement[i] == '$' && !last && replacement[i+1] >= '1' && replacement[i+1] <= '9' && int(replacement[i+1]-'0') > groups:
			out.WriteByte('\\')
		}
		out.WriteByte(replacement[i])
	}
	return out.String()
}

// Map returns the name for a distinguished name; the error says that no rule fits.
func (r *Rules) Map(dn string) (string, error) {
	for _, one := range r.rules {
		if one.pattern == nil {
			return dn, nil
		}
		ok, err := one.pattern.Match(dn)
		if err != nil {
			return "", err
		}
		if !ok {
			continue
		}
		// The match above covers the whole name, but as in Kafka each match within it is replaced.
		name, err := one.pattern.ReplaceAll(dn, one.replacement)
		if err != nil {
			return "", fmt.Errorf("ssl.principal.mapping.rules: %s: %w", one.text, err)
		}
		if one.toCase != nil {
			name = one.toCase(name)
		}
		return name, nil
	}
	return "", fmt.Errorf("no rule of ssl.principal.mapping.rules matches %q", dn)
}
