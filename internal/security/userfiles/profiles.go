// SPDX-License-Identifier: Apache-2.0

package userfiles

import (
	"maps"
	"os"
	"path/filepath"
	"slices"

	"gregor/internal/config"
)

// profiles is the default of ProfileDir, relative to the user's configuration directory.
const profiles = "gregor/profiles"

// ProfileDir returns the directory in which gregor login saves profiles, or "" if there is none.
func ProfileDir() string {
	if dir, set := os.LookupEnv("KAFKA_PROFILE_DIR"); set {
		return dir
	}
	base, err := os.UserConfigDir()
	if err != nil {
		return ""
	}
	return filepath.Join(base, profiles)
}

// profileFiles returns the profiles in dir, and the key stores, tokens and files of secrets that they name.
func profileFiles(dir string) (files []string) {
	entries, _ := os.ReadDir(dir)
	for _, entry := range entries {
		if filepath.Ext(entry.Name()) != ".properties" {
			continue
		}

		// A profile that cannot be read uses no other file.
		profile := filepath.Join(dir, entry.Name())
		text, _ := os.ReadFile(profile)
		assignments, _ := config.ParseProperties(text)
		named := config.ClientFiles(config.Last(assignments))
		files = slices.AppendSeq(slices.Concat(files, []string{profile}, named.Private, named.Credentials), maps.Keys(named.Secrets))
	}
	return files
}
