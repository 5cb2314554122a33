// SPDX-License-Identifier: Apache-2.0

package startup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"gregor/internal/cli/container"
	"gregor/internal/security/userfiles"
)

// UseWritableDirs gives temporary files and profiles a place in a container that is read-only, or whose user has no home.
// The start script cannot do that, because it does not run for docker exec.
func UseWritableDirs() {
	if _, err := os.Stat(container.StartScript); err != nil {
		return
	}

	if os.Getenv("TMPDIR") == "" && !canCreate(os.TempDir()) {
		_ = os.Setenv("TMPDIR", "/dev/shm") // Engines let every user write there.
	}
	if _, isSet := os.LookupEnv("KAFKA_PROFILE_DIR"); !isSet {
		_ = os.Setenv("KAFKA_PROFILE_DIR", usableProfileDir(userfiles.ProfileDir(), os.TempDir()))
	}
}

// usableProfileDir keeps a directory that exists even if it cannot be written, because the user may have mounted profiles there.
func usableProfileDir(usual, temporary string) string {
	if _, err := os.Stat(usual); err == nil || (usual != "" && canCreate(usual)) {
		return usual
	}

	// Another user who has created this directory could read the passwords, or supply a profile.
	home := filepath.Join(temporary, fmt.Sprint("gregor-home-", os.Getuid()))
	_ = os.Mkdir(home, 0o700)
	var info unix.Stat_t
	if err := unix.Lstat(home, &info); err != nil || int(info.Uid) != os.Getuid() || info.Mode&0o077 != 0 {
		return usual
	}
	return filepath.Join(home, ".config", "gregor", "profiles")
}

// canCreate tells whether this user can create files in a directory, after creating the directory if necessary.
func canCreate(dir string) bool {
	err := unix.Access(dir, unix.W_OK)
	if errors.Is(err, fs.ErrNotExist) && dir != filepath.Dir(dir) {
		return canCreate(filepath.Dir(dir))
	}
	return err == nil
}
