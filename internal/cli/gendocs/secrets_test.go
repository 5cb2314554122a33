// SPDX-License-Identifier: Apache-2.0

package main

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"gregor/internal/config"
	"gregor/internal/testing/assert"
)

// eachServiceSetting visits all that the reference lists, under the names that they have in the file of a node.
func eachServiceSetting(visit func(name string, p config.Property)) {
	for _, section := range serviceSections() {
		for _, p := range section.properties {
			if strings.HasPrefix(p.Name, "gregor.") && strings.Count(p.Name, ".") > 1 {
				visit(p.Name, p)
			} else {
				visit("gateway."+p.Name, p)
			}
		}
	}
}

func TestSecretsOfServices(t *testing.T) {
	eachServiceSetting(func(name string, p config.Property) {
		pair := strings.Replace(name, "*", "of.tomorrow", 1) + "=canary"
		s := assert.Must(config.Load(config.Options{Overrides: []string{pair}}))
		described := slices.ContainsFunc(s.DescribeBroker(), func(d config.Described) bool { return d.Value == "canary" })
		if described || strings.Contains(pair[:config.SecretStart("", pair)], "canary") {
			t.Errorf("DescribeConfigs or the process list has %s, want no value", pair)
		}

		switch {
		case p.Sensitive():
			assert.Equal(t, name+": warnings about a secret in an argument", len(config.LiteralSecrets([]string{pair})), 1)
		case config.SuggestsCredential(name) && name != "gregor.events.key" && !strings.HasSuffix(name, "*"):
			t.Errorf("%s has the type %s, want password", name, p.Type)
		}
	})
}

func TestPathsOfServices(t *testing.T) {
	mentionsPath := regexp.MustCompile(`(?i)\b(file|dirs?|director(y|ies)|folders?|paths?|location|keytab)\b`)
	eachServiceSetting(func(name string, p config.Property) {
		switch prefix, isFamily := strings.CutSuffix(name, "*"); {
		case isFamily && strings.Contains(name+p.Doc, "ssl"):
			name = strings.TrimSuffix(prefix, "ssl.") + "ssl.keystore.location"
		case p.Path == config.NotAPath && !mentionsPath.MatchString(name+" "+p.Doc):
			return
		}

		s := assert.Must(config.Load(config.Options{Overrides: []string{name + "=/srv/own"}}))
		if f := s.Files(); !slices.Contains(slices.Concat(f.Private, f.Credentials, f.Public), "/srv/own") {
			t.Errorf("%s seems to name a file, want it declared in internal/config/declared.go", name)
		}
	})
}
