// SPDX-License-Identifier: Apache-2.0

package install

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"gregor/internal/base/vfs"
	"gregor/internal/service/connect/plugindir"
)

// These lie beside the installed folders, where no worker looks, and on the same file system.
const (
	stagingFolder   = ".staging"
	downloadsFolder = ".downloads"
	lockFile        = ".lock"
)

// lock keeps other commands out of the directory, and provides an empty staging folder until release is called.
func lock(dir string) (release func(), err error) {
	if err := os.MkdirAll(filepath.Join(dir, plugindir.PluginsFolder), 0o755); err != nil {
		return nil, notWritable(dir, err)
	}

	held, err := vfs.OS().Lock(filepath.Join(dir, lockFile))
	if errors.Is(err, vfs.ErrLocked) {
		return nil, fmt.Errorf("another gregor connect install or uninstall is changing %s. Try again when it has ended", dir)
	}
	if err != nil {
		return nil, notWritable(dir, err)
	}

	staging := filepath.Join(dir, stagingFolder)
	release = func() {
		_ = os.RemoveAll(staging) // The next command tries again.
		held.Close()
	}

	_ = os.RemoveAll(staging) // Mkdir fails if it stays.
	if err := os.Mkdir(staging, 0o700); err != nil {
		release()
		return nil, notWritable(dir, err)
	}
	return release, nil
}

func notWritable(dir string, err error) error {
	return fmt.Errorf("cannot write to %s (%w). Run the command as its owner, for example with sudo, or choose another --dir", dir, err)
}

// seal writes the manifest, and makes a staged folder durable, and readable for a server that runs as another user.
func seal(staged *plugindir.Plugin) error {
	if err := staged.WriteManifest(); err != nil {
		return err
	}

	return filepath.WalkDir(staged.Path, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() {
			_ = os.Chmod(path, 0o755) // Some file systems have no modes.
			return vfs.OS().SyncDir(path)
		}

		_ = os.Chmod(path, 0o644)
		file, err := os.OpenFile(path, os.O_WRONLY, 0)
		if err != nil {
			return err
		}
		err = file.Sync()
		return cmp.Or(err, file.Close())
	})
}

// publish moves a sealed folder to its place. An equal one is left alone, so that no worker restarts.
func publish(staged *plugindir.Plugin, target string) (changed bool, err error) {
	old, err := plugindir.ReadPlugin(target)
	if err == nil && old.Sum == staged.Sum && old.Verify() == nil {
		staged.Path = target
		return false, nil
	}

	aside := staged.Path + ".old"
	if err := moveAside(target, aside); err != nil {
		return false, err
	}
	if err := os.Rename(staged.Path, target); err != nil {
		_ = os.Rename(aside, target) // There may be no older one.
		return false, err
	}

	staged.Path = target
	return true, vfs.OS().SyncDir(filepath.Dir(target))
}

func moveAside(folder, aside string) error {
	err := os.Rename(folder, aside)
	if errors.Is(err, syscall.EXDEV) {
		err = os.RemoveAll(folder) // A folder from a lower layer of a container's image cannot be renamed.
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%w. If a worker has its files open, stop that first", err)
	}
	return nil
}

// Names returns the folders in the directory of plug-ins, also the damaged ones.
func Names(dir string) (names []string, err error) {
	entries, err := os.ReadDir(filepath.Join(dir, plugindir.PluginsFolder))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}

	for _, entry := range entries {
		if entry.Name()[0] != '.' {
			names = append(names, entry.Name())
		}
	}
	return names, err
}

// Uninstall removes a plug-in, and with the last one Kafka's worker.
func Uninstall(dir, name string) error {
	names, err := Names(dir)
	if err != nil {
		return err
	}
	if !slices.Contains(names, name) {
		return fmt.Errorf("%s has no plug-in %.200q (see gregor connect plugins --installed)", dir, name)
	}

	release, err := lock(dir)
	if err != nil {
		return err
	}
	defer release()

	if err := moveAside(filepath.Join(dir, plugindir.PluginsFolder, name), filepath.Join(dir, stagingFolder, "plugin")); err != nil {
		return err
	}
	names, err = Names(dir)
	if err != nil || len(names) > 0 {
		return err
	}
	return moveAside(filepath.Join(dir, plugindir.WorkerFolder), filepath.Join(dir, stagingFolder, plugindir.WorkerFolder))
}

// checkSpelling keeps the plug-in Mongo from replacing the plug-in mongo where case is ignored.
func checkSpelling(fsys vfs.FS, dir, name string) error {
	plugins := filepath.Join(dir, plugindir.PluginsFolder)
	return vfs.CheckSpelling(fsys, plugins, filepath.Join(plugins, name))
}
