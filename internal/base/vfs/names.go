// SPDX-License-Identifier: Apache-2.0

package vfs

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode"
)

// Not every file system takes a name as it is. The file systems of macOS and Windows ignore case, so "Orders" leads to
// the files of "orders", and Windows takes "con.orders" for a device. Linux containers mount such directories too, so the
// functions in this file ask the directory, and never go by the operating system. None of them writes anything.

// NameRules say which names a directory cannot keep apart or cannot have. The zero value describes Linux.
type NameRules struct {
	// IgnoresCase is true if names that differ only in case lead to the same file.
	IgnoresCase bool
	// ReservesDevices is true if no file can have a name for which IsDeviceName is true.
	ReservesDevices bool
}

// Reserves tells whether no file can have the name.
func (r NameRules) Reserves(name string) bool { return r.ReservesDevices && IsDeviceName(name) }

// IsDeviceName tells whether Windows takes a name for a device. Only the part before the first dot counts, so
// "con.orders-0" is a device, and "con-0" is not.
func IsDeviceName(name string) bool {
	stem, _, _ := strings.Cut(strings.ToLower(name), ".")
	if len(stem) == 4 && stem[3] >= '1' && stem[3] <= '9' {
		return stem[:3] == "com" || stem[:3] == "lpt"
	}
	return stem == "con" || stem == "prn" || stem == "aux" || stem == "nul"
}

// ProbeNames finds the rules of the directory that contains file. The file must exist, and its name must contain a letter.
func ProbeNames(fsys FS, file string) (NameRules, error) {
	dir, name := filepath.Split(file)
	actual, err := OtherSpelling(fsys, filepath.Join(dir, swapCase(name)))
	if err != nil {
		return NameRules{}, err
	}
	return NameRules{IgnoresCase: actual != "", ReservesDevices: reservesDevices(fsys, dir)}, nil
}

// reservesDevices tries the null device, because no other device can be opened without an effect. The directory must exist.
func reservesDevices(fsys FS, dir string) bool {
	_, err := fsys.Stat(filepath.Join(dir, "nul.gregor-probe"))
	return !errors.Is(err, fs.ErrNotExist)
}

// ErrReservedName means that a path leads to a device instead of a file.
var ErrReservedName = errors.New("the file system reserves the name for a device")

// CheckNotReserved returns ErrReservedName if the last element of path names a device. Call it before any other use of the
// path, because opening a device can hang. The directories of the path need not exist.
func CheckNotReserved(fsys FS, path string) error {
	dir, name := filepath.Dir(path), filepath.Base(path)
	if !IsDeviceName(name) {
		return nil
	}

	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := fsys.Stat(dir); err == nil {
			break
		}
	}

	// Windows 11 accepts "nul.txt", but still takes "nul" for a device.
	null, err := fsys.Stat(filepath.Join(dir, "nul"))
	isBareDevice := err == nil && null.Mode()&fs.ModeDevice != 0 && !strings.Contains(name, ".")
	if isBareDevice || reservesDevices(fsys, dir) {
		return fmt.Errorf("%q cannot be used in %s, because %w: choose another name", name, filepath.Dir(path), ErrReservedName)
	}
	return nil
}

// OtherSpelling returns the name of the entry that path leads to, if that name differs from the last element of path.
// Besides case, Windows ignores dots and blanks at the end of a name, and macOS ignores how Unicode encodes an accent.
// It returns "" if path is spelled like its entry or does not exist. Where case counts, it usually costs one Stat.
func OtherSpelling(fsys FS, path string) (string, error) {
	dir, name := filepath.Dir(path), filepath.Base(path)
	if strings.Trim(name, "0123456789-_=") == "" { // Such a name has only one spelling.
		return "", nil
	}

	// Where case is ignored, both spellings exist or neither does.
	for _, spelling := range []string{swapCase(name), name} {
		if _, err := fsys.Stat(filepath.Join(dir, spelling)); err != nil {
			return "", nil //nolint:nilerr // If a path cannot be examined, the caller's own use of the path reports why.
		}
	}

	entries, err := fsys.List(dir)
	if err != nil {
		return "", err
	}
	if slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() == name }) {
		return "", nil
	}
	for _, e := range entries {
		if strings.EqualFold(e.Name(), name) {
			return e.Name(), nil
		}
	}
	return entryOf(fsys, path, entries), nil
}

// entryOf compares files instead of names, so it needs no list of the differences that a file system ignores.
func entryOf(fsys FS, path string, entries []fs.DirEntry) string {
	wanted, err := fsys.Stat(path)
	if err != nil {
		return ""
	}

	for _, e := range entries {
		if info, err := fsys.Stat(filepath.Join(filepath.Dir(path), e.Name())); err == nil && os.SameFile(info, wanted) {
			return e.Name()
		}
	}
	return ""
}

// ErrOtherSpelling means that a path leads to the files of a name that is spelled differently.
var ErrOtherSpelling = errors.New("the file system ignores case or another difference in spelling")

// CheckSpelling returns ErrOtherSpelling if an element of path below root leads to an entry that is spelled differently,
// and ErrReservedName if the element names a device. Call it before you use a path that contains a name which a user has chosen.
func CheckSpelling(fsys FS, root, path string) error {
	below, err := filepath.Rel(root, path)
	first, _, _ := strings.Cut(below, string(filepath.Separator)) // On Windows, filepath.IsLocal would also rule out devices.
	if err != nil || first == "." || first == ".." {
		return nil //nolint:nilerr // No element of the path is below root.
	}

	at := root
	for name := range strings.SplitSeq(below, string(filepath.Separator)) {
		if err := CheckNotReserved(fsys, filepath.Join(at, name)); err != nil {
			return err
		}

		other, err := OtherSpelling(fsys, filepath.Join(at, name))
		if err != nil {
			return err
		}
		if other != "" {
			return fmt.Errorf("%w, so %q cannot be kept apart from %q in %s: use that spelling if you mean the same thing, or choose another name",
				ErrOtherSpelling, name, other, at)
		}
		at = filepath.Join(at, name)
	}
	return nil
}

func swapCase(name string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsUpper(r) {
			return unicode.ToLower(r)
		}
		return unicode.ToUpper(r)
	}, name)
}
