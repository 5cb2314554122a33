// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"os"
	"path/filepath"
	"strings"

	"gregor/internal/cli/container"
)

func checkContainer() (found []Finding) {
	hostname, _ := os.Hostname() // No container starts without one.
	for _, dir := range []string{container.FinalDir, container.SpareDir(hostname)} {
		found = append(found, checkVolume(filepath.Join(dir, container.WarningFile))...)
	}
	return found
}

// checkVolume repeats the warning that gregor container run leaves in a file if the records are on no volume. It finds
// the file only if doctor runs inside that container.
func checkVolume(warningFile string) []Finding {
	warning, err := os.ReadFile(warningFile)
	if err != nil {
		return nil
	}
	return []Finding{{
		Check: "volume of this container", State: stateWarning, Found: strings.TrimSpace(string(warning)),
		Do: "copy the records that you need, and create a new container with a volume at its log directory, usually " +
			"/var/lib/kafka/data. The container's user must be able to write the volume (chown 1000 for the image's own user)",
	}}
}
