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
	hidden = "[hidden]"
	// minLength is that of the shortest secret that is searched for in other text.
	minLength = 3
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
// The secrets are the resolved values, the settings of type PASSWORD, and what looks like a password.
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
	masks := embeddedMasks(resolved)
	for _, text := range slices.AppendSeq(passwords(resolved, settings), maps.Keys(set.references)) {
		text = strings.TrimSpace(text)
		quoted := strconv.Quote(text)
		masks[text], masks[quoted[1:len(quoted)-1]], masks[url.QueryEscape(text)] = hidden, hidden, hidden
	}
	set.hide, set.restore = replacer(masks), replacer(set.references)
	return resolved, set, errors.Join(errs...)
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
	check := func(file string) error { return access.CheckSecret(file, key) }
	if strings.HasSuffix(worker.String(prefix+"class"), "DirectoryConfigProvider") {
		path = filepath.Join(path, key)
		check = access.CheckPath // This provider gives the whole file.
	}
	if path != "" {
		path, err := filepath.Abs(path) // The provider does the same.
		if err = cmp.Or(err, check(path)); err != nil {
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

// IsPassword reports whether a property has the type PASSWORD among some settings, or is named like a secret.
func IsPassword(name string, settings []connect.Setting) bool {
	return secretName().MatchString(name) || slices.ContainsFunc(settings, func(s connect.Setting) bool {
		prefix, wildcard := strings.CutSuffix(s.Name, "*")
		return s.Type == connect.SettingPassword && (s.Name == name || (wildcard && strings.HasPrefix(name, prefix)))
	})
}

func passwords(c connect.Config, settings []connect.Setting) (found []string) {
	for name, value := range c {
		if reference().FindString(value) == value {
			continue // It is unresolved, and an error must be able to name it.
		}
		if IsPassword(name, settings) {
			found = append(found, value)
		}
		for _, match := range innerPassword().FindAllStringSubmatch(value, -1) {
			found = append(found, cmp.Or(match[1:]...))
		}
	}
	return found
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
