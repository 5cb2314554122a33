// SPDX-License-Identifier: Apache-2.0

package config

import (
	"slices"
	"strings"

	"gregor/internal/base/lazyregexp"
)

// isPassword tells whether a property is a secret, also with the prefix of a listener.
func isPassword(name string) bool {
	if base, ok := listenerOverride(name); ok {
		name = base
	}
	p := Brokers.Lookup(name)
	return (p != nil && p.Sensitive()) || isServiceSecret(name) || isPluginSecret(name)
}

// LiteralSecrets returns the names of those key=value pairs that have a secret itself, and no reference to
// a provider.
func LiteralSecrets(pairs []string) (names []string) {
	for _, pair := range pairs {
		name, value, _ := strings.Cut(pair, "=")
		name = strings.TrimSpace(name)
		public := strings.Contains(name, ".certificate") // of the type password in Kafka
		p := Declaration(name)
		isSecret := isPassword(name) || (p != nil && p.Sensitive())
		if isSecret && !public && value != "" && !reference().MatchString(value) {
			names = append(names, name)
		}
	}
	return names
}

// checkNotHidden refuses the text that was shown in place of a secret, which would otherwise replace that secret.
func checkNotHidden(name, value string) error {
	if MayShow(name) || strings.TrimSpace(value) != hidden {
		return nil
	}
	return &ValueError{name, hidden, "this is what is shown in place of a secret; give the secret itself, or leave the setting unchanged"}
}

// leadingName returns the beginning of a malformed pair, as far as it is the name of a property. The rest
// may be a secret.
func leadingName(pair string) string {
	end := strings.IndexAny(pair+" ", " \t\n:=")
	if !strings.Contains(pair[:end], ".") {
		end = 0
	}
	if end < len(pair) {
		return pair[:end] + "…"
	}
	return pair
}

var base64Line = lazyregexp.New(`^[A-Za-z0-9+/]+$`)

// withoutStrayLines removes the assignments that are most likely lines of a private key that lack their
// backslashes. As unknown names they would be logged, and listed by DescribeConfigs.
func withoutStrayLines(file []Assignment) (kept []Assignment, lines []int) {
	kept = slices.DeleteFunc(slices.Clone(file), func(a Assignment) bool {
		stray := strings.Trim(a.Value, "= ") == "" && base64Line().MatchString(a.Key) && Brokers.Lookup(a.Key) == nil
		if stray {
			lines = append(lines, a.Line)
		}
		return stray
	})
	return kept, lines
}
