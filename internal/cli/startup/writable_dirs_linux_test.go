// SPDX-License-Identifier: Apache-2.0

package startup

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"gregor/internal/testing/assert"
)

func TestProfilesOfAUserWithoutAHome(t *testing.T) {
	temporary := t.TempDir()
	missing, impossible := filepath.Join(t.TempDir(), "a", "b"), filepath.Join(os.DevNull, "profiles")
	home := filepath.Join(temporary, fmt.Sprint("gregor-home-", os.Getuid()))

	assert.Equal(t, "a directory that can be created", usableProfileDir(missing, temporary), missing)
	assert.Equal(t, "an existing directory", usableProfileDir("/proc", temporary), "/proc")
	assert.Equal(t, "no home", usableProfileDir(impossible, temporary), home+"/.config/gregor/profiles")

	assert.NoError(t, os.Chmod(home, 0o777))
	assert.Equal(t, "a replacement that others can write", usableProfileDir(impossible, temporary), impossible)
}
