// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"os"
	"path/filepath"
	"testing"

	"gregor/internal/testing/assert"
)

func TestDoctorRepeatsTheWarningAboutTheVolume(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "warning")
	assert.Equal(t, "findings without the file", len(checkVolume(file)), 0)

	assert.NoError(t, os.WriteFile(file, []byte("no volume\n"), 0o644))
	found := checkVolume(file)
	if len(found) != 1 || found[0].State != stateWarning || found[0].Found != "no volume" {
		t.Errorf("%+v, want one warning with the text of the file", found)
	}
}
