// SPDX-License-Identifier: Apache-2.0

package plugindir

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

const (
	manifestFile = "gregor-plugin.json"

	// KafkaHomeSource is the Source of a worker that the user has chosen, and that later installations therefore keep.
	KafkaHomeSource = "--kafka-home"
	// ProviderType is the Type of a config provider.
	ProviderType = "configprovider"
)

// Plugin is the manifest of an installed folder.
type Plugin struct {
	Name    string            `json:"-"` // is the folder's name
	Path    string            `json:"-"`
	Version string            `json:"version"`
	Source  string            `json:"source"` // is the short name, the coordinates or the name of the archive
	License string            `json:"license"`
	Sum     string            `json:"sum"` // is equal on two machines if all files are
	Classes []Class           `json:"classes"`
	Files   map[string]string `json:"files"` // has the SHA-256 sum for each path, which is relative and has slashes
}

// Class is a class that Kafka's worker can load from a plug-in.
type Class struct {
	Name    string `json:"class"`
	Type    string `json:"type"` // is as in GET /connector-plugins: source, sink, converter, transformation and so on
	Version string `json:"version,omitempty"`
}

// IsConnector tells whether the class is a source or a sink.
func (c Class) IsConnector() bool { return c.Type == "source" || c.Type == "sink" }

// Matches tells whether name is the full name of the class, or one of the aliases that Kafka's worker gives it.
func (c Class) Matches(name string) bool {
	simple := c.Name[strings.LastIndexAny(c.Name, ".$")+1:]
	return name == c.Name || name == simple || (c.IsConnector() && name+"Connector" == simple)
}

// ReadPlugin reads the manifest of one folder.
func ReadPlugin(folder string) (Plugin, error) {
	text, err := os.ReadFile(filepath.Join(folder, manifestFile))
	if err != nil {
		return Plugin{}, fmt.Errorf("%s is not a complete installation (%w)", folder, err)
	}

	plugin := Plugin{Name: filepath.Base(folder), Path: folder}
	err = json.Unmarshal(text, &plugin)
	if err == nil && plugin.Sum != sumOfSums(plugin.Files) {
		err = errors.New("its sum is not that of its list of files")
	}
	if err != nil {
		return Plugin{}, fmt.Errorf("the manifest of %s is damaged (%w)", folder, err)
	}
	return plugin, nil
}

// WriteManifest sets Files and Sum from the files below Path, and stores the manifest there.
func (p *Plugin) WriteManifest() error {
	files, err := sumFiles(p.Path)
	if err != nil {
		return err
	}
	p.Files = files
	p.Sum = sumOfSums(files)

	text, err := json.MarshalIndent(p, "", "  ")
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(p.Path, manifestFile), append(text, '\n'), 0o644)
}

// Verify reports the first file that was changed, removed or added since the installation.
func (p Plugin) Verify() error {
	found, err := sumFiles(p.Path)
	if err != nil {
		return err
	}

	all := maps.Clone(found)
	maps.Copy(all, p.Files)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		change := "changed"
		switch {
		case found[name] == p.Files[name]:
			continue
		case found[name] == "":
			change = "removed"
		case p.Files[name] == "":
			change = "added"
		}
		return fmt.Errorf("%s was %s after the installation. Run gregor connect install again", filepath.Join(p.Path, name), change)
	}
	return nil
}

func sumFiles(folder string) (map[string]string, error) {
	sums := map[string]string{}
	err := fs.WalkDir(os.DirFS(folder), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || name == manifestFile || entry.Name() == ".DS_Store" {
			return err
		}
		sums[name], err = SumFile(filepath.Join(folder, name))
		return err
	})
	return sums, err
}

// SumFile returns the SHA-256 sum of a file, in hexadecimal.
func SumFile(path string) (string, error) {
	file, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer file.Close()

	sum := sha256.New()
	_, err = io.Copy(sum, file)
	return fmt.Sprintf("%x", sum.Sum(nil)), err
}

func sumOfSums(files map[string]string) string {
	sum := sha256.New()
	for _, name := range slices.Sorted(maps.Keys(files)) {
		fmt.Fprintf(sum, "%s %q\n", files[name], name)
	}
	return fmt.Sprintf("%x", sum.Sum(nil))
}
