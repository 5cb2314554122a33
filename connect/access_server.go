// SPDX-License-Identifier: Apache-2.0

package connect

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// CheckWrite is [Access.CheckPath] for a path that a connector creates, changes or removes.
func (a Access) CheckWrite(path string) error {
	if err := a.checkPath(path, writing); err != nil || len(a.ReadOnly) == 0 {
		return err
	}
	resolved, err := resolvePath(path)
	if err != nil {
		return fmt.Errorf("path %s: %w", path, err)
	}
	if slices.ContainsFunc(a.ReadOnly, func(file string) bool { return isInside(resolved, file) }) {
		return Permanent(fmt.Errorf("writing to %s is %w: it is one of the server's own files", path, ErrNotAllowed))
	}
	return nil
}

// CheckCredential is [Access.CheckPath] for a key store, trust store or keytab, whose content the connector uses for
// TLS or a login and never passes on. Unless it is confined, it may share those of the server.
func (a Access) CheckCredential(path string) error {
	if !a.Confined {
		a.Credentials = nil
	}
	return a.CheckPath(path)
}

// CheckSecret is [Access.CheckPath] for reading one key from a file of properties. Unless the connector is confined, it
// may read those keys of the server's files that the server does not use. The empty key stands for the whole file.
func (a Access) CheckSecret(path, key string) error {
	if a.Confined {
		return a.CheckPath(path)
	}
	secrets := a.Secrets
	a.Secrets = nil
	if err := a.CheckPath(path); err != nil {
		return err
	}
	for file, keys := range secrets {
		if len(keys) == 0 || (Access{Forbidden: []string{file}}).CheckPath(path) == nil {
			continue
		}
		if key == "" {
			return Permanent(fmt.Errorf("path %s is %w: %s holds the server's own data", path, ErrNotAllowed, file))
		}
		if slices.Contains(keys, key) {
			return Permanent(fmt.Errorf("key %q of %s is %w: the server's own settings use it", key, path, ErrNotAllowed))
		}
	}
	return nil
}

// CheckInherited returns an error unless connectors may use something of the worker's process that their settings do
// not name, such as credentials in its environment or its standard output. what names it for the error.
func (a Access) CheckInherited(what string) error {
	if !a.Confined {
		return nil
	}
	return Permanent(fmt.Errorf("using the server's %s is %w for a connector with an owner", what, ErrNotAllowed))
}

// isProcessState tells whether Linux shows the memory, arguments or environment of a process at a resolved path.
func isProcessState(resolved string) bool {
	return strings.HasPrefix(resolved, "/proc/") && slices.Contains([]string{"environ", "cmdline", "mem"}, filepath.Base(resolved))
}

// isRotationOf tells whether a resolved path is an earlier version of a file, such as audit.log.1 or audit.log-20260301.gz.
func isRotationOf(resolved, file string) bool {
	file, err := resolvePath(file)
	if err != nil {
		return false
	}
	suffix, ok := strings.CutPrefix(resolved, file)
	if !ok || len(suffix) < 2 || (suffix[0] != '.' && suffix[0] != '-') || suffix[1] < '0' || suffix[1] > '9' {
		return false
	}
	info, err := os.Stat(file)
	return err != nil || !info.IsDir()
}
