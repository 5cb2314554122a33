// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"os"
	"strings"
)

// checkVolume repeats the warning that gregor container run leaves in a file if the records are on no volume. It finds
// the file only if doctor runs inside that container.
func checkVolume(warningFile string) []Finding {
	warning, err := os.ReadFile(warningFile)
	if err != nil {
		return nil
	}
	return []Finding{{
		Check: "volume of this container", State: stateWarning, Found: strings.TrimSpace(string(warning)),
		Do: "copy the records that you need, give the volume to the container's user (chown 1000 for the image's own), and create a new container",
	}}
}
