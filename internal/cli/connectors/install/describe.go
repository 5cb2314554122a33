// SPDX-License-Identifier: Apache-2.0

package install

import (
	"cmp"
	"encoding/json"
	"io/fs"
	"os"
	"strings"

	"gregor/internal/base/textfile"
	"gregor/internal/service/connect/plugindir"
)

const maxHubManifestBytes = 1 << 20

// hubManifest is the manifest.json of an archive in Confluent Hub's layout.
type hubManifest struct {
	Name    string
	Version string
	Owner   struct{ Username string }
	License []struct{ Name string }
}

// describe takes the name, the version and the licence from the unpacked files, as far as they tell them.
func describe(plugin *plugindir.Plugin) {
	files := os.DirFS(plugin.Path)
	hub := readHubManifest(files)
	if hub.Name != "" {
		plugin.Name = strings.TrimPrefix(hub.Owner.Username+"-"+hub.Name, "-")
	}
	plugin.Version = cmp.Or(plugin.Version, hub.Version)

	var licenses []string
	for _, license := range hub.License {
		licenses = append(licenses, license.Name)
	}
	plugin.License = strings.Join(licenses, ", ")

	if file := firstMatch(files, "LICENSE*", "*/LICENSE*", "*/doc/LICENSE*"); file != "" {
		plugin.License = cmp.Or(plugin.License, "see its file "+file)
	}
	plugin.License = cmp.Or(plugin.License, "unknown")
}

// readHubManifest returns what it can read. The plug-in works without it, and a file of this name may be something else.
func readHubManifest(files fs.FS) (manifest hubManifest) {
	name := firstMatch(files, "manifest.json", "*/manifest.json")
	if info, err := fs.Stat(files, name); err != nil || info.Size() > maxHubManifestBytes {
		return manifest
	}

	text, _ := fs.ReadFile(files, name)
	text, _ = textfile.Decode(text)
	_ = json.Unmarshal(text, &manifest)
	return manifest
}

func firstMatch(files fs.FS, patterns ...string) string {
	for _, pattern := range patterns {
		if matches, _ := fs.Glob(files, pattern); len(matches) > 0 {
			return matches[0]
		}
	}
	return ""
}
