// SPDX-License-Identifier: Apache-2.0

package principal

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/base/javaregexp"
	"gregor/internal/base/lazyregexp"
)

// KerberosRules are those of sasl.kerberos.principal.to.local.rules (auth_to_local): they make a user's
// name from a Kerberos principal. The first rule that applies counts. Source: KerberosRule.java.
type KerberosRules []kerberosRule

// kerberosRule is DEFAULT or RULE:[components:format](filter)s/from/to/g/case.
type kerberosRule struct {
	isDefault    bool
	components   int
	format       string
	filter, from *javaregexp.Pattern // nil: none
	to           string
	global       bool
	toCase       func(string) string
}

var (
	kerberosSyntax = lazyregexp.New(`^RULE:\[(\d{1,9}):([^\]]*)\](\([^)]*\))?(s/([^/]*)/([^/]*)/(g?))?/?([LU]?)$`)
	// placeholder is $0 for the realm, or the number of a component.
	placeholder = lazyregexp.New(`\$\d*`)
)

// ParseKerberosRules reads the items of the setting.
func ParseKerberosRules(texts []string) (KerberosRules, error) {
	var rules KerberosRules
	for _, text := range texts {
		r, err := parseKerberosRule(text)
		if err != nil {
			return nil, fmt.Errorf("the rule %q is invalid: %w", text, err)
		}
		rules = append(rules, r)
	}
	return rules, nil
}

func parseKerberosRule(text string) (r kerberosRule, err error) {
	if text == "DEFAULT" {
		return kerberosRule{isDefault: true}, nil
	}
	m := kerberosSyntax().FindStringSubmatch(text)
	if m == nil {
		return r, errors.New("it must be DEFAULT or RULE:[n:format](pattern)s/from/to/, with g, /L or /U at the end if needed")
	}
	r = kerberosRule{format: m[2], to: m[6], global: m[7] != ""}
	r.components, _ = strconv.Atoi(m[1])
	r.toCase = map[string]func(string) string{"L": strings.ToLower, "U": strings.ToUpper}[m[8]]
	// Differs from Kafka, which reports this only when the rule is applied.
	for _, p := range placeholder().FindAllString(r.format, -1) {
		if n, err := strconv.Atoi(p[1:]); err != nil || n > r.components {
			return r, fmt.Errorf("%s is not one of $0 to $%d", p, r.components)
		}
	}
	if filter := m[3]; filter != "" {
		if r.filter, err = javaregexp.Compile(filter[1 : len(filter)-1]); err != nil {
			return r, err
		}
	}
	if m[4] != "" {
		r.from, err = javaregexp.Compile(m[5])
	}
	return r, err
}

// Map returns the user's name for a principal.
func (rules KerberosRules) Map(components []string, realm, defaultRealm string) (string, error) {
	full := strings.Join(components, "/") + "@" + realm
	ambiguous := func(s string) bool { return s == "" || strings.ContainsAny(s, "/@") }
	parts := append([]string{realm}, components...)
	if len(components) < 1 || len(components) > 2 || slices.ContainsFunc(parts, ambiguous) {
		return "", fmt.Errorf("the principal %.200q is neither name@REALM nor name/host@REALM", full)
	}
	for _, r := range rules {
		name, applies, err := r.apply(parts, defaultRealm)
		switch {
		case err != nil:
			return "", err
		case !applies:
			continue
		case ambiguous(name):
			return "", fmt.Errorf("a rule maps %.200q to %.200q, which is empty or contains / or @", full, name)
		case r.toCase != nil:
			name = r.toCase(name)
		}
		return name, nil
	}
	return "", fmt.Errorf("no rule of sasl.kerberos.principal.to.local.rules applies to %.200q; the default realm is %q", full, defaultRealm)
}

// apply takes the realm followed by the components.
func (r kerberosRule) apply(parts []string, defaultRealm string) (name string, applies bool, err error) {
	if r.isDefault {
		return parts[1], parts[0] == defaultRealm, nil
	}
	if len(parts)-1 != r.components {
		return "", false, nil
	}
	name = placeholder().ReplaceAllStringFunc(r.format, func(p string) string {
		n, _ := strconv.Atoi(p[1:])
		return parts[n]
	})
	if r.filter != nil {
		if ok, err := r.filter.Match(name); !ok {
			return "", false, err
		}
	}
	if r.global {
		name, err = r.from.ReplaceAll(name, r.to)
	} else if r.from != nil {
		name, err = r.from.ReplaceFirst(name, r.to)
	}
	return name, true, err
}
