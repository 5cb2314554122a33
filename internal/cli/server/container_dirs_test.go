// SPDX-License-Identifier: Apache-2.0

package server

import (
	"os"
	"path/filepath"
	"testing"

	"gregor/internal/testing/assert"
)

func TestSpareDirectoryOfAContainer(t *testing.T) {
	t.Parallel()
	dirs := containerDirs{final: filepath.Join(t.TempDir(), "missing")}
	assert.Result(t, "without a spare directory", "", dirs.writeFinal(nil), "error: "+propertiesFile)

	dirs.spares = map[string]string{dirs.final: filepath.Join(t.TempDir(), "spare")}
	assert.NoError(t, dirs.writeFinal([]byte("first")))
	assert.Equal(t, "without a final directory", string(assert.Must(os.ReadFile(dirs.finalFile()))), "first")

	assert.NoError(t, os.Mkdir(dirs.final, 0o755))
	assert.NoError(t, dirs.writeFinal([]byte("second")))
	assert.Equal(t, "with a final directory", dirs.finalFile(), filepath.Join(dirs.final, propertiesFile))

	assert.NoError(t, os.Remove(dirs.finalFile()))
	assert.NoError(t, os.Mkdir(filepath.Join(dirs.final, propertiesFile), 0o755))
	assert.Result(t, "a file that cannot be replaced", "", dirs.writeFinal(nil), "error: "+propertiesFile)
}
