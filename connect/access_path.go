// SPDX-License-Identifier: Apache-2.0

package connect

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// CheckPath returns an error unless connectors may use path, which need not exist. Symbolic links
// are followed. Check each file before you open it, and not only the pattern that found the file.
//
// CheckPath allows the credential files of the worker's user, because a connector may need such a
// file to log in. For a connector's input and output, call [Access.CheckRead] and
// [Access.CheckWrite] instead.
func (a Access) CheckPath(path string) error { return a.checkPath(path, connecting) }

// CheckRead returns an error unless connectors may turn the content of path into records. In
// addition to the rules of [Access.CheckPath], CheckRead refuses the credential files of the
// worker's user.
func (a Access) CheckRead(path string) error { return a.checkPath(path, reading) }

// pathUse is what a connector does with a path.
type pathUse int

const (
	reading    pathUse = iota
	writing            // also creating and removing
	connecting         // the path may be a socket, or have settings, a login or a secret
)

func (a Access) checkPath(path string, use pathUse) error {
	forbidden := slices.AppendSeq(slices.Concat(a.Forbidden, a.Credentials), maps.Keys(a.Secrets))
	isLimited := len(a.Paths)+len(forbidden) > 0 || a.Confined
	if !isLimited && a.Spools == "" && a.CheckData == nil && a.CheckLinkedData == nil {
		return nil
	}

	resolved, linkedNames, err := followLinks(path)
	if err != nil {
		return fmt.Errorf("path %s: %w", path, err)
	}
	if a.isInForeignSpool(resolved) {
		return Permanent(fmt.Errorf("path %s is %w: it belongs to the temporary files of another task", path, ErrNotAllowed))
	}
	if use != connecting {
		if err := a.checkData(resolved, linkedNames, use == writing); err != nil {
			return Permanent(fmt.Errorf("path %s is %w: %w", path, ErrNotAllowed, err))
		}
	}
	if !isLimited {
		return nil
	}

	if isProcessState(resolved) {
		return Permanent(fmt.Errorf("path %s is %w: it shows the secrets of a process", path, ErrNotAllowed))
	}
	for _, dir := range forbidden {
		if isInside(resolved, dir) || isRotationOf(resolved, dir) {
			return Permanent(fmt.Errorf("path %s is %w: %s holds the server's own data", path, ErrNotAllowed, dir))
		}
	}
	for _, dir := range a.Paths {
		if isInside(resolved, dir) {
			return nil
		}
	}
	if a.Confined {
		return Permanent(fmt.Errorf("path %s is %w: gregor.connect.owned.paths does not list it for this connector", path, ErrNotAllowed))
	}
	if len(a.Paths) == 0 {
		return nil
	}
	return Permanent(fmt.Errorf("path %s is %w: it is outside gregor.connect.paths (%s)", path, ErrNotAllowed, strings.Join(a.Paths, ", ")))
}

// checkData checks all names of a file. A credential is often known only by the name of a link, such
// as ~/.ssh, whose target in a repository of dotfiles has an ordinary name.
func (a Access) checkData(resolved string, linkedNames []string, write bool) error {
	if a.CheckLinkedData != nil {
		for _, name := range linkedNames {
			if err := a.CheckLinkedData(name, write); err != nil {
				return err
			}
		}
	}

	if a.CheckData == nil {
		return nil
	}
	return a.CheckData(resolved, write)
}

// isInForeignSpool goes by names alone, so that it also finds the directories of other workers, and those that are yet to be made.
func (a Access) isInForeignSpool(resolved string) bool {
	for name := range strings.SplitSeq(resolved, string(filepath.Separator)) {
		isSpool := a.Spools != "" && strings.HasPrefix(strings.ToLower(name), strings.ToLower(a.Spools))
		isOwn := a.OwnSpool != "" && strings.HasPrefix(name, a.OwnSpool)
		if isSpool && !isOwn {
			return true
		}
	}
	return false
}

// isInside compares files as well as names, because a file system may ignore case.
func isInside(resolved, dir string) bool {
	dir, err := resolvePath(dir)
	if err != nil {
		return false
	}
	dirInfo, _ := os.Stat(dir)
	for ; resolved != dir; resolved = filepath.Dir(resolved) {
		if info, err := os.Stat(resolved); err == nil && dirInfo != nil && os.SameFile(info, dirInfo) {
			return true
		}
		if resolved == filepath.Dir(resolved) {
			return false
		}
	}
	return true
}

// resolvePath returns the absolute path that opening or creating path would reach.
// Unlike filepath.EvalSymlinks it accepts missing files and dangling links.
func resolvePath(path string) (string, error) {
	resolved, _, err := followLinks(path)
	return resolved, err
}

// followLinks is resolvePath, and also returns the absolute path as it was before each symbolic link
// was followed.
func followLinks(path string) (resolved string, linkedNames []string, err error) {
	const separator, maxLinks = string(filepath.Separator), 255
	resolved, err = os.Getwd()
	if err != nil {
		return "", nil, err
	}
	if resolved, err = filepath.EvalSymlinks(resolved); err != nil {
		return "", nil, err
	}

	var rest []string
	enter := func(path string) {
		path = filepath.FromSlash(path)
		if volume := filepath.VolumeName(path); volume != "" {
			resolved, path = volume+separator, path[len(volume):]
		} else if strings.HasPrefix(path, separator) {
			resolved = filepath.VolumeName(resolved) + separator
		}
		rest = append(strings.Split(path, separator), rest...)
	}
	enter(path)
	for len(rest) > 0 {
		next := filepath.Join(resolved, rest[0])
		rest = rest[1:]
		target, err := os.Readlink(next)
		if err != nil {
			resolved = next
			continue
		}
		if len(linkedNames) == maxLinks {
			return "", nil, errors.New("too many levels of symbolic links")
		}
		linkedNames = append(linkedNames, filepath.Join(next, filepath.Join(rest...)))
		enter(target)
	}
	return resolved, linkedNames, nil
}
