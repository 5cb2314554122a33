// SPDX-License-Identifier: Apache-2.0

package gssapi

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	krbconfig "github.com/jcmturner/gokrb5/v8/config"

	"gregor/internal/base/lazyregexp"
	"gregor/internal/base/textfile"
)

// usedDefaults are the keys of [libdefaults] that count. The library refuses valid values of others.
var usedDefaults = []string{"default_realm", "dns_lookup_kdc", "udp_preference_limit", "clockskew"}

// includedName matches the files that includedir reads.
var includedName = lazyregexp.New(`^([\w-]+|[^.].*\.conf)$`)

const maxConfigFiles = 100

// readConfig reads krb5.conf. Without a path it reads the system's, which need not exist.
func readConfig(path string) (c *krbconfig.Config, err error) {
	paths := []string{path}
	if path == "" {
		paths = slices.DeleteFunc(filepath.SplitList(cmp.Or(os.Getenv("KRB5_CONFIG"), "/etc/krb5.conf")), func(p string) bool {
			_, err := os.Stat(p)
			return errors.Is(err, fs.ErrNotExist)
		})
	}
	p := profile{sections: map[string][]string{}}
	for _, path := range paths {
		if err := p.include(path); err != nil {
			return nil, fmt.Errorf("read the Kerberos configuration: %w", err)
		}
	}
	if c, err = p.parse(); err != nil {
		return nil, fmt.Errorf("%s: %w", strings.Join(paths, ", "), err)
	}
	return c, nil
}

// profile merges the sections of several files, which the library does not.
type profile struct {
	sections map[string][]string
	files    int
}

func (p *profile) include(path string) error {
	p.files++
	if p.files > maxConfigFiles {
		return fmt.Errorf("%s: more than %d files are included", path, maxConfigFiles)
	}
	text, err := readFile(path)
	if err == nil {
		text, err = textfile.Decode(text)
	}
	if err != nil {
		return err
	}
	section := ""
	for line := range strings.Lines(string(text)) {
		line = strings.TrimSpace(line)
		directive, argument, _ := strings.Cut(line, " ")
		key, _, _ := strings.Cut(line, "=")
		switch {
		case directive == "include":
			err = p.include(strings.TrimSpace(argument))
		case directive == "includedir":
			err = p.includeDir(strings.TrimSpace(argument))
		case strings.HasPrefix(line, "["):
			section, _, _ = strings.Cut(line[1:], "]")
		case section != "libdefaults" || slices.Contains(usedDefaults, strings.TrimSpace(key)):
			p.sections[section] = append(p.sections[section], line)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (p *profile) includeDir(dir string) error {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if err == nil && !e.IsDir() && includedName().MatchString(e.Name()) {
			err = p.include(filepath.Join(dir, e.Name()))
		}
	}
	return err
}

func (p *profile) parse() (c *krbconfig.Config, err error) {
	defer func() {
		if recover() != nil {
			err = errors.New("the section [realms] is malformed")
		}
	}()
	slices.Reverse(p.sections["libdefaults"]) // the first value counts, but the library takes the last
	var text strings.Builder
	for _, section := range []string{"libdefaults", "realms", "domain_realm"} {
		fmt.Fprintf(&text, "[%s]\n%s\n", section, strings.Join(p.sections[section], "\n"))
	}
	c, err = krbconfig.NewFromString(text.String())
	if err != nil && !errors.As(err, new(krbconfig.UnsupportedDirective)) {
		return nil, err
	}
	c.LibDefaults.DefaultTGSEnctypeIDs = encryptionTypes
	return c, nil
}
