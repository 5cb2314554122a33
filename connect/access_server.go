// SPDX-License-Identifier: Apache-2.0

package connect

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// CheckWrite returns an error unless connectors may create, change or remove path. In addition to
// the rules of [Access.CheckPath], CheckWrite applies [Access.ReadOnly] and [Access.CheckData].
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

// CheckCredential returns an error unless connectors may use path as a key store, trust store or
// keytab. The connector must use the content only for TLS or a login, and never pass the content
// on. Unlike [Access.CheckPath], CheckCredential allows the server's own [Access.Credentials] to a
// connector that is not confined.
func (a Access) CheckCredential(path string) error {
	if !a.Confined {
		a.Credentials = nil
	}
	return a.CheckPath(path)
}

// CheckSecret returns an error unless connectors may read the given key from the properties file at
// path. An empty key stands for the whole file. A connector that is not confined may read from the
// files in [Access.Secrets], except for the keys that the server itself uses.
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

// CheckInherited returns an error if the connector is confined. Call CheckInherited before you use
// a resource of the worker's process that the connector's settings do not name, such as standard
// output or credentials in the environment. The argument what names the resource in the error.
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
