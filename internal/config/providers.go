// SPDX-License-Identifier: Apache-2.0

package config

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"gregor/internal/base/lazyregexp"
	"gregor/internal/base/textfile"
)

// reference is ${provider:key} or ${provider:path:key} in a value.
var reference = lazyregexp.New(`\$\{([^}]*?):(([^}]*?):)?([^}]*?)\}`)

// A provider finds the value of key in path.
type provider func(path, key string) (string, error)

// resolveProviders replaces references in the values of all static layers. config.providers names
// the providers; the class of each is one of the three that are built in.
func (s *Settings) resolveProviders() error {
	e, _, _ := s.raw("config.providers")
	providers := map[string]provider{}
	var problems []error
	for _, name := range SplitList(e.value) {
		key := "config.providers." + name + ".class"
		class, _, ok := s.raw(key)
		if !ok {
			problems = append(problems, fmt.Errorf("config.providers names %q, but %s is not set", name, key))
			continue
		}
		if class.value == FetchedProvider {
			providers[name] = s.fetchedProvider(name)
			continue
		}

		allowed := ""
		for _, param := range []string{"allowed.paths", "allowlist.pattern"} {
			if v, _, ok := s.raw("config.providers." + name + ".param." + param); ok {
				allowed = strings.TrimSpace(v.value)
			}
		}
		p, err := builtinProvider(strings.TrimSpace(class.value), allowed)
		if err != nil {
			problems = append(problems, fmt.Errorf("%s: %w", key, err))
			continue
		}
		providers[name] = p
	}
	if len(providers) > 0 {
		for src := FromFile; src <= FromOverride; src++ {
			layer := s.layers[src]
			for _, name := range slices.Sorted(maps.Keys(layer)) {
				if strings.HasPrefix(name, "config.providers") {
					continue
				}
				e, err := layer[name].resolve(providers)
				if err != nil {
					problems = append(problems, fmt.Errorf("%s: %w", name, err))
					continue
				}
				layer[name] = e
			}
		}
	}
	s.providers = providers
	return errors.Join(problems...)
}

// ResolveProviders replaces the references in a client's properties, by the providers that these name.
func ResolveProviders(properties map[string]string) error {
	if !slices.ContainsFunc(slices.Collect(maps.Values(properties)), reference().MatchString) {
		return nil
	}
	var s Settings
	s.layers[FromFile] = map[string]entry{}
	for name, value := range properties {
		s.layers[FromFile][name] = entry{value: value}
	}
	err := s.resolveProviders()
	for name, e := range s.layers[FromFile] {
		properties[name] = e.value
	}
	return err
}

// resolve returns the entry with its references replaced; unchanged after an error.
func (e entry) resolve(providers map[string]provider) (entry, error) {
	value, err := expand(e.value, providers)
	if err == nil && value != e.value {
		e.reference, e.value = e.value, value
	}
	return e, err
}

// written returns the value before its references were replaced.
func (e entry) written() string { return cmp.Or(e.reference, e.value) }

// expand replaces references to known providers; others stay unchanged, as in Kafka.
func expand(value string, providers map[string]provider) (string, error) {
	var failed error
	out := reference().ReplaceAllStringFunc(value, func(ref string) string {
		m := reference().FindStringSubmatch(ref)
		p, ok := providers[m[1]]
		if !ok {
			return ref
		}
		v, err := p(m[3], m[4])
		if err != nil {
			failed = errors.Join(failed, fmt.Errorf("resolve %s: %w", ref, err))
			return ref
		}
		return v
	})
	return out, failed
}

// FetchedProvider is the class that a program gives to a provider whose values it has fetched itself. They are in the
// properties that FetchedValue names.
const FetchedProvider = "gregor.Fetched"

// Reference is ${Provider:Path:Key}.
type Reference struct{ Provider, Path, Key string }

// References returns those of a value.
func References(value string) (all []Reference) {
	for _, m := range reference().FindAllStringSubmatch(value, -1) {
		all = append(all, Reference{m[1], m[3], m[4]})
	}
	return all
}

// FetchedValue returns the name of the property from which a FetchedProvider resolves the reference.
func (r Reference) FetchedValue() string {
	return "config.providers." + r.Provider + ".param." + r.Path + ":" + r.Key + ".secret"
}

func (s *Settings) fetchedProvider(name string) provider {
	return func(path, key string) (string, error) {
		e, _, ok := s.raw(Reference{name, path, key}.FetchedValue())
		if !ok {
			return "", errors.New("it was not read when this process started")
		}
		return e.value, nil
	}
}

func builtinProvider(class, allowed string) (provider, error) {
	short := class[strings.LastIndexByte(class, '.')+1:]
	switch short {
	case "EnvVarConfigProvider":
		var pattern *regexp.Regexp
		if allowed != "" {
			var err error
			if pattern, err = regexp.Compile("^(?:" + allowed + ")$"); err != nil {
				return nil, fmt.Errorf("allowlist.pattern: %w", err)
			}
		}
		return func(path, key string) (string, error) {
			if path != "" {
				return "", fmt.Errorf("an environment variable has no path, but %q was given", path)
			}
			v, ok := os.LookupEnv(key)
			if !ok || (pattern != nil && !pattern.MatchString(key)) {
				return "", fmt.Errorf("the environment has no variable %s that may be read", key)
			}
			return v, nil
		}, nil
	case "FileConfigProvider":
		return func(path, key string) (string, error) {
			data, err := readAllowed(path, allowed)
			if err != nil {
				return "", err
			}
			values, err := ParseProperties(data)
			if err != nil {
				return "", err
			}
			v, ok := Last(values)[key]
			if !ok {
				return "", fmt.Errorf("%s has no key %q", path, key)
			}
			return v, nil
		}, nil
	case "DirectoryConfigProvider":
		return func(path, key string) (string, error) {
			if key == "" || strings.ContainsAny(key, `/\`) {
				return "", fmt.Errorf("%q is not a file name", key)
			}
			data, err := readAllowed(filepath.Join(path, key), allowed)
			if err == nil {
				data, err = textfile.Decode(data)
			}
			return string(data), err
		}, nil
	}
	return nil, fmt.Errorf("%q is not built in; EnvVarConfigProvider, FileConfigProvider and DirectoryConfigProvider are", class)
}

// readAllowed reads a file if it is below one of the allowed paths (all paths are allowed if none
// is named).
func readAllowed(path, allowed string) ([]byte, error) {
	if path == "" {
		return nil, errors.New("no path was given")
	}
	clean, err := filepath.Abs(path)
	if err != nil {
		return nil, err
	}
	beneath := func(root string) bool {
		rel, err := filepath.Rel(root, clean)
		return err == nil && rel != ".." && !strings.HasPrefix(rel, ".."+string(filepath.Separator))
	}
	if roots := SplitList(allowed); len(roots) > 0 && !slices.ContainsFunc(roots, beneath) {
		return nil, fmt.Errorf("%s is not among the allowed paths", path)
	}
	f, err := os.Open(clean)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, maxPropertiesBytes+1))
	if len(data) > maxPropertiesBytes {
		return nil, fmt.Errorf("%s has more than %d bytes", path, maxPropertiesBytes)
	}
	return data, err
}
