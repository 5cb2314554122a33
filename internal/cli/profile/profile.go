// SPDX-License-Identifier: Apache-2.0

// Package profile keeps named files of Kafka client properties, and which of them is in use.
//
//	NAME.properties   one profile, which Java's clients can read too
//	current           the name of the one in use
package profile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"gregor/internal/base/lazyregexp"
	"gregor/internal/base/textfile"
	"gregor/internal/base/vfs"
	"gregor/internal/config"
	"gregor/internal/security/userfiles"
)

// Dir is a directory of profiles, which need not exist. The empty Dir has none and accepts none.
type Dir string

const (
	suffix      = ".properties"
	currentFile = "current"
)

// UserDir returns the directory of the user who runs the program.
func UserDir() Dir { return Dir(userfiles.ProfileDir()) }

var validName = lazyregexp.New(`^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$`)

// Check tells whether there can be a profile with this name.
func (d Dir) Check(name string) error {
	if d == "" {
		return errors.New("there is no directory for profiles; set KAFKA_PROFILE_DIR")
	}
	if !validName().MatchString(name) {
		return fmt.Errorf("%.80q is not a valid name for a profile: use up to 64 letters, digits and .-_, and begin with a letter or digit", name)
	}
	return vfs.CheckNotReserved(vfs.OS(), d.join(name+suffix))
}

func (d Dir) join(file string) string { return filepath.Join(string(d), file) }

// File returns the path of a profile that exists.
func (d Dir) File(name string) (string, error) {
	if err := d.Check(name); err != nil {
		return "", err
	}
	_, err := os.Stat(d.join(name + suffix))
	if errors.Is(err, fs.ErrNotExist) {
		return "", fmt.Errorf("there is no profile %s (see gregor profile list)", name)
	}
	return d.join(name + suffix), err
}

// Names returns those of all profiles.
func (d Dir) Names() (names []string, err error) {
	files, err := os.ReadDir(string(d))
	for _, f := range files {
		if name, ok := strings.CutSuffix(f.Name(), suffix); ok && validName().MatchString(name) {
			names = append(names, name)
		}
	}
	return names, unlessMissing(err)
}

// Current returns the name of the profile in use, "" if there is none.
func (d Dir) Current() (string, error) {
	// The directory may be in the home of another user, as under sudo.
	if _, err := os.Stat(d.join(currentFile)); d == "" || err != nil {
		return "", nil //nolint:nilerr // commands must work without profiles
	}
	text, err := os.ReadFile(d.join(currentFile))
	if err == nil {
		text, err = textfile.Decode(text)
	}
	return strings.TrimSpace(string(text)), err
}

// Use makes a profile the one in use.
func (d Dir) Use(name string) error {
	if _, err := d.File(name); err != nil {
		return err
	}
	return d.write(currentFile, []byte(name+"\n"))
}

// UseNone undoes Use.
func (d Dir) UseNone() error {
	if d == "" {
		return nil
	}
	return unlessMissing(os.Remove(d.join(currentFile)))
}

// Save creates or replaces a profile.
func (d Dir) Save(name string, properties map[string]string) error {
	if err := d.Check(name); err != nil {
		return err
	}
	if err := d.checkSpelling(vfs.OS(), name); err != nil {
		return err
	}
	return d.write(name+suffix, config.FormatProperties(properties))
}

// Delete removes a profile. If it was in use, none is afterwards.
func (d Dir) Delete(name string) error {
	file, err := d.File(name)
	if err != nil {
		return err
	}
	if err := d.checkSpelling(vfs.OS(), name); err != nil {
		return err
	}
	current, err := d.Current()
	if current == name {
		err = d.UseNone()
	}
	return errors.Join(err, os.Remove(file))
}

// checkSpelling keeps the profile Prod from replacing or deleting the profile prod where case is ignored.
func (d Dir) checkSpelling(fsys vfs.FS, name string) error {
	return vfs.CheckSpelling(fsys, string(d), d.join(name+suffix))
}

// write replaces a file atomically by one that only its owner can read.
func (d Dir) write(file string, data []byte) error {
	if err := os.MkdirAll(string(d), 0o700); err != nil {
		return err
	}
	f, err := os.CreateTemp(string(d), ".new-*")
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	if err = errors.Join(err, f.Sync(), f.Close()); err == nil {
		err = os.Rename(f.Name(), d.join(file))
	}
	if err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return nil
}

func unlessMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
