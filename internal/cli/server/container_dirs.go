// SPDX-License-Identifier: Apache-2.0

package server

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"gregor/internal/cli/container"
)

// containerDirs are the directories in which apache/kafka looks for a
// server.properties: what it starts with when nothing is configured, what the
// user mounts, and what the broker reads in the end.
type containerDirs struct {
	defaults, mounted, final string
	spares                   map[string]string // The replacement for the default final directory, if that cannot be written.
	configured               bool              // The final file is already written, and a script may have changed it since.
}

// imageDirs returns the directories that the image has.
func imageDirs() containerDirs {
	hostname, _ := os.Hostname() // The start reports the error.
	return containerDirs{
		defaults: "/etc/kafka/docker", mounted: "/mnt/shared/config", final: container.FinalDir,
		spares: map[string]string{container.FinalDir: container.SpareDir(hostname)},
	}
}

const propertiesFile = "server.properties"

// finalFile returns the path of the file that writeFinal has written.
func (d containerDirs) finalFile() string {
	spareDir := d.spares[d.final]
	final, spare := filepath.Join(d.final, propertiesFile), filepath.Join(spareDir, propertiesFile)
	if spareDir != "" && isMissing(final) && !isMissing(spare) {
		return spare
	}
	return final
}

// writeFinal fails for an existing file that cannot be replaced. The user may have mounted that file, and would
// believe that the broker reads it.
func (d containerDirs) writeFinal(content []byte) error {
	spareDir := d.spares[d.final]
	final := filepath.Join(d.final, propertiesFile)
	err := os.WriteFile(final, content, 0o640)
	if err == nil || spareDir == "" || !isMissing(final) {
		return err
	}

	if spareErr := os.MkdirAll(spareDir, 0o700); spareErr != nil {
		return errors.Join(err, spareErr)
	}
	// The file contains passwords. This call fails if another user has created the directory.
	if err := os.Chmod(spareDir, 0o700); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(spareDir, propertiesFile), content, 0o600)
}

func isMissing(path string) bool {
	_, err := os.Stat(path)
	return errors.Is(err, fs.ErrNotExist)
}
