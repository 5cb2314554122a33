// SPDX-License-Identifier: Apache-2.0

// Package secret resolves the ${provider:…} references of a connector and keeps its secrets out of logs and traces.
package secret

import (
	"cmp"
	"errors"
	"maps"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"gregor/connect"
	"gregor/internal/config"
)

const (
	hidden = config.Hidden
	// minLength is that of the shortest secret that is searched for in other text.
	minLength = 3
	// minGuessLength is the same for a value that only may be a secret. Shorter ones are too often ordinary words.
	minGuessLength = 8
)

var (
	reference     = lazy(`\$\{([^}]*?):(?:([^}]*?):)?([^}]*?)\}`)
	secretName    = lazy(`(?i)(password|passphrase|secret|token|jaas\.config|user\.info|secret\.access\.key|keystore\.key)$`)
	innerPassword = lazy(`(?i)://[^/:@\s]*:([^/\s]+)@|(?:password|secret|token)\s*=\s*(?:"([^"]+)"|([^&;\s]+))`)
)

func lazy(pattern string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(pattern) })
}

// Set holds the secrets of one configuration. It is immutable; the zero value has none.
type Set struct {
	references    map[string]string // by resolved value
	hide, restore *strings.Replacer
}

// Resolve replaces the references to the worker's config.providers. As in Kafka, others stay as they are.
// The secrets are the resolved values, and what the settings declare as one or leave in doubt.
func Resolve(raw, worker connect.Config, settings []connect.Setting, access connect.Access) (connect.Config, Set, error) {
	resolved, set := make(connect.Config, len(raw)), Set{references: map[string]string{}}
	var errs []error
	for name, value := range raw {
		resolved[name] = reference().ReplaceAllStringFunc(value, func(ref string) string {
			text, err := lookup(ref, worker, access)
			if err != nil {
				errs = append(errs, lookupError{connect.InvalidSetting(name, "%v", err), err})
				return ref
			}
			if text != ref && text != "" {
				set.references[text] = min(ref, cmp.Or(set.references[text], ref)) // The choice gives the same plan every time.
			}
			return text
		})
	}

	declared := index(settings)
	m := certainMasks(resolved, declared)
	for text := range set.references {
		m.addSecret(text)
	}
	m.addGuesses(resolved, declared)

	set.hide, set.restore = replacer(m), replacer(set.references)
	return resolved, set, errors.Join(errs...)
}

// Of returns the set of some values that are known to be secrets.
func Of(values []string) Set {
	m := masks{}
	for _, value := range values {
		m.addSecret(value)
	}
	return Set{hide: replacer(m)}
}

// lookupError is the error of a setting, which also counts as its cause.
type lookupError struct{ setting, cause error }

func (e lookupError) Error() string        { return e.setting.Error() }
func (e lookupError) Unwrap() error        { return e.setting }
func (e lookupError) Is(target error) bool { return errors.Is(e.cause, target) }

func lookup(ref string, worker connect.Config, access connect.Access) (string, error) {
	match := reference().FindStringSubmatch(ref)
	provider, path, key := match[1], match[2], match[3]
	if !slices.Contains(worker.List("config.providers"), provider) {
		return ref, nil
	}
	prefix := "config.providers." + provider + "."
	if strings.HasSuffix(worker.String(prefix+"class"), "DirectoryConfigProvider") {
		path, key = filepath.Join(path, key), "" // This provider gives the whole file.
	}
	if path != "" {
		path, err := filepath.Abs(path) // The provider does the same.
		if err = cmp.Or(err, access.CheckSecret(path, key)); err != nil {
			return "", err
		}
	}
	properties := map[string]string{"config.providers": provider, "reference": ref}
	for name, value := range worker.Prefixed(prefix) {
		properties[prefix+name] = value
	}
	if err := config.ResolveProviders(properties); err != nil {
		return "", errors.New(strings.TrimPrefix(err.Error(), "reference: "))
	}
	return properties["reference"], nil
}

// IsNamedPassword reports whether a property is a password by its name alone, whatever its type.
func IsNamedPassword(name string) bool { return secretName().MatchString(name) }

// certainMasks hide the passwords of a configuration, also those within other values.
func certainMasks(c connect.Config, declared declarations) masks {
	m := embeddedMasks(c)
	for name, value := range c {
		if reference().FindString(value) == value {
			continue // It is unresolved, and an error must be able to name it.
		}
		if declared.kindOf(name, value) == password {
			m.addSecret(value)
		}
		for _, match := range innerPassword().FindAllStringSubmatch(value, -1) {
			m.addSecret(cmp.Or(match[1:]...))
		}
	}
	return m
}

// addGuesses hides the values that may be credentials, except those that another property shows anyway, such as a topic.
func (m masks) addGuesses(c connect.Config, declared declarations) {
	var guesses []string
	public := map[string]bool{}
	for name, value := range c {
		value = strings.TrimSpace(value)
		switch k := declared.kindOf(name, value); {
		case k == plain:
			for _, item := range c.List(name) {
				public[item] = true
			}
		case k == suspect, k == freeForm && len(value) >= minGuessLength:
			guesses = append(guesses, value)
		}
	}

	for _, value := range guesses {
		if !public[value] {
			m.addSecret(value)
		}
	}
}

// addSecret hides a text in the forms in which programs print it.
func (m masks) addSecret(text string) {
	text = strings.TrimSpace(text)
	quoted := strconv.Quote(text)
	m[text], m[quoted[1:len(quoted)-1]], m[url.QueryEscape(text)] = hidden, hidden, hidden

	// A server may repeat only the key of "Bearer KEY" or "client:KEY".
	if key := text[strings.LastIndexAny(text, " :")+1:]; len(key) >= minGuessLength && strings.Count(text, " ") <= 1 {
		m[key] = hidden
	}

	// Output is read line by line.
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if len(line) >= keyLength {
			m[line] = hidden
		}
	}
}

// replacer prefers the longest match, so that no tail of a secret is left.
func replacer(replacements map[string]string) *strings.Replacer {
	var pairs []string
	for _, old := range slices.SortedFunc(maps.Keys(replacements), func(a, b string) int { return len(b) - len(a) }) {
		if len(old) >= minLength {
			pairs = append(pairs, old, replacements[old])
		}
	}
	return strings.NewReplacer(pairs...)
}

// Hide replaces the secrets in text.
func (s Set) Hide(text string) string {
	if s.hide == nil {
		return text
	}
	return s.hide.Replace(text)
}

// HideError returns an error that wraps err and has no secrets in its message.
func (s Set) HideError(err error) error {
	if err == nil {
		return nil
	}
	return &hiddenError{err, s.Hide(err.Error())}
}

type hiddenError struct {
	cause error
	text  string
}

func (e *hiddenError) Error() string { return e.text }
func (e *hiddenError) Unwrap() error { return e.cause }

// Restore puts the references back into a value that a connector derived from resolved ones.
func (s Set) Restore(value string) string {
	if s.restore == nil {
		return value
	}
	return s.restore.Replace(value)
}
