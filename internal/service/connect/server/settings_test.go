// SPDX-License-Identifier: Apache-2.0

package server

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"gregor/connect"
	"gregor/internal/config"
	"gregor/internal/service/connect/java"
)

func TestSecretsAndPathsOfAWorker(t *testing.T) {
	mentionsPath := regexp.MustCompile(`(?i)\b(files?|dirs?|director(y|ies)|folders?|paths?|home|location)\b`)
	// These are for the connectors themselves, or have neither data nor credentials of a node.
	others := []string{
		"gregor.connect.paths", "gregor.connect.owned.paths", "gregor.connect.spool.dir", "gregor.connect.legacy.connectors",
		"gregor.connect.java.home", "gregor.connect.java.allow", "gregor.connect.java.worker.*", "offset.storage.file.filename",
	}

	for _, s := range workerSettings() {
		if s.Type != connect.SettingPassword && config.SuggestsCredential(s.Name) {
			t.Errorf("%s is named like a credential, want the type PASSWORD", s.Name)
		}

		pair := strings.Replace(s.Name, "*", "of.tomorrow", 1) + "=canary"
		mayBeSecret := s.Type == connect.SettingPassword || strings.HasSuffix(s.Name, "*")
		if mayBeSecret && strings.Contains(pair[:config.SecretStart("", pair)], "canary") {
			t.Errorf("the process list has %s, want no value", pair)
		}

		isPath := !s.Ignored && mentionsPath.MatchString(s.Name+" "+s.Doc) && !slices.Contains(others, s.Name)
		if isPath && !slices.Contains(java.PrivatePaths(connect.Config{s.Name: "/srv/own"}), "/srv/own") {
			t.Errorf("%s seems to name a file, want connectors kept from it", s.Name)
		}
	}
}
