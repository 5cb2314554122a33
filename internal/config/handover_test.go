// SPDX-License-Identifier: Apache-2.0

package config

import (
	"maps"
	"os"
	"path/filepath"
	"testing"
)

func TestStaticKeepsReferencesAndLeavesOutTheVariablesOfTools(t *testing.T) {
	secrets := filepath.ToSlash(filepath.Join(t.TempDir(), "secrets"))
	if err := os.WriteFile(secrets, []byte("key=secret"), 0o600); err != nil {
		t.Fatal(err)
	}
	want := map[string]string{
		"config.providers": "file", "config.providers.file.class": "org.apache.kafka.common.config.provider.FileConfigProvider",
		"delegation.token.secret.key": "${file:" + secrets + ":key}", "num.partitions": "2",
	}
	s, err := Load(Options{Preset: want, Environ: []string{"GREGOR_NUM_PARTITIONS=3", "GREGOR_PASSWORD=secret"}})
	if err != nil {
		t.Fatal(err)
	}

	want["num.partitions"] = "3"
	if got := s.Static(); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestEachTopicSettingThatKafkaLacksIsAnExtension(t *testing.T) {
	for _, p := range Topics.All() {
		if p.Listing == OnlyWhenSet && !IsExtension(p.Name) {
			t.Errorf("%s is not in Kafka's list, and IsExtension does not know its prefix", p.Name)
		}
	}
}
