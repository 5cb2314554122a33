// SPDX-License-Identifier: Apache-2.0

package client

import (
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/span"
	"gregor/internal/config"
)

// Properties are a Java client's properties: names and values of Kafka's
// configuration, as read from --command-config and --command-property.
type Properties map[string]string

// Load reads a Java properties file; "" reads as empty.
func Load(path string) (Properties, error) {
	if path == "" {
		return Properties{}, nil
	}
	raw, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	all, err := config.ParseProperties(raw)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return Properties(config.Last(all)), nil
}

func (p Properties) Merge(more map[string]string) Properties {
	for k, v := range more {
		p[k] = v
	}
	return p
}

// Millis is a property given in milliseconds.
func (p Properties) Millis(name string, byDefault time.Duration) (time.Duration, error) {
	n, err := p.Integer(name, byDefault.Milliseconds())
	return span.Millis(n), err
}

// Integer is a property that is a number: of 32 bits, as most are in Java, or of
// 64.
func (p Properties) Integer(name string, byDefault int64) (int64, error) {
	s, ok := p[name]
	if !ok {
		return byDefault, nil
	}
	bits, kind := 32, "INT"
	if slices.Contains(longProperties, name) {
		bits, kind = 64, "LONG"
	}
	n, err := strconv.ParseInt(strings.TrimSpace(s), 10, bits)
	if err != nil {
		return 0, fmt.Errorf("Invalid value %s for configuration %s: Not a number of type %s", s, name, kind)
	}
	return n, nil
}

// FileOptions translates the properties (bootstrap.servers, security.protocol
// and so on) of file, which may be "", those of defaults where file has none,
// and those of more above both. What is odd about them is written to warnings.
func FileOptions(file string, defaults, more map[string]string, warnings io.Writer) ([]kgo.Opt, error) {
	p, err := Load(file)
	if err != nil {
		return nil, err
	}
	return maps.Clone(Properties(defaults)).Merge(p).Merge(more).Options(warnings)
}

// FileProperty is the value of a property in a file, "" where it has none.
func FileProperty(file, name string) (string, error) {
	p, err := Load(file)
	return p[name], err
}
