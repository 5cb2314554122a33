// SPDX-License-Identifier: Apache-2.0

package pod

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
)

// Release is what the chart notes in its ConfigMap, for the next update.
type Release struct {
	Replicas int32 `json:"replicas"`
	// Fixed are the values that a rolling update cannot change, by their names in the chart.
	Fixed map[string]string `json:"fixed"`
}

// Installed reads the mounted ConfigMap. It returns nil before the first installation, when the directory is empty.
func Installed(dir string) (*Release, error) {
	if _, err := os.Stat(dir); err != nil {
		return nil, err
	}

	content, err := os.ReadFile(filepath.Join(dir, "release.json"))
	if errors.Is(err, fs.ErrNotExist) {
		return installedManifest(dir)
	}
	if err != nil {
		return nil, err
	}

	var r Release
	if err := json.Unmarshal(content, &r); err != nil {
		return nil, fmt.Errorf("release.json: %w", err)
	}
	return &r, nil
}

// installedManifest recognises an installed manifest whose ConfigMap has only server.properties.
func installedManifest(dir string) (*Release, error) {
	_, err := os.Stat(filepath.Join(dir, "server.properties"))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return &Release{Replicas: 3, Fixed: map[string]string{"voters": "3", "controllers.separate": "false", "plaintext": "true"}}, nil
}

// CheckUpdate refuses another value for something that is fixed.
func (r *Release) CheckUpdate(next Release) error {
	for _, name := range slices.Sorted(maps.Keys(next.Fixed)) {
		if was, known := r.Fixed[name]; known && was != next.Fixed[name] {
			return fmt.Errorf("%s is fixed at the installation: it is %s, and cannot become %s", name, was, next.Fixed[name])
		}
	}
	return nil
}
