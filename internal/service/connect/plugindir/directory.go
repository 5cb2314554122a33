// SPDX-License-Identifier: Apache-2.0

// Package plugindir reads the directory of Java plug-ins that "gregor connect install" fills.
//
//	worker/        the jars of Kafka's worker, and a manifest
//	plugins/NAME/  the files of one plug-in, and a manifest
//
// Such a folder appears and disappears by a rename, so it is complete whenever it exists. No file names the directory's
// own path, so the directory can be copied to another machine.
package plugindir

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
)

const (
	WorkerFolder  = "worker"
	PluginsFolder = "plugins"

	// ClientConfigFile holds the login of Kafka's worker, if the installation has created one.
	ClientConfigFile = "client.properties"

	// Variable is the environment variable that replaces the default directory. A node reads it as gregor.connect.java.dir.
	Variable = "GREGOR_CONNECT_JAVA_DIR"

	// SystemDir is the default on machines that have it. The Debian package creates it, so that the administrator who
	// installs a plug-in and the service that runs it agree without a setting.
	SystemDir = "/opt/gregor/java"
)

// Default returns the directory that is used when none is named. It need not exist.
func Default() string {
	if dir := os.Getenv(Variable); dir != "" {
		return dir
	}
	if _, err := os.Stat(SystemDir); err == nil && runtime.GOOS != "windows" {
		return SystemDir
	}

	base, err := os.UserConfigDir()
	if err != nil {
		return SystemDir
	}
	return filepath.Join(base, "gregor", "java")
}

// Directory is what was installed at the time of [Read].
type Directory struct {
	Path    string   // is absolute
	Worker  Plugin   // is Kafka's worker; it is empty if there is no plug-in
	Plugins []Plugin // are sorted by name
}

// Read reads the manifests, and no jar. A directory that does not exist has no plug-ins.
func Read(dir string) (Directory, error) {
	path, err := filepath.Abs(dir)
	if err != nil {
		return Directory{}, err
	}
	d := Directory{Path: path}

	entries, err := os.ReadDir(d.PluginPath())
	if errors.Is(err, fs.ErrNotExist) {
		return d, nil
	}
	if err != nil {
		return d, fmt.Errorf("cannot read the directory of Java plug-ins: %w", err)
	}

	for _, entry := range entries {
		if strings.HasPrefix(entry.Name(), ".") {
			continue // File managers leave such files.
		}
		plugin, err := ReadPlugin(filepath.Join(d.PluginPath(), entry.Name()))
		if err != nil {
			return d, fmt.Errorf("%w. Move it out of %s, and add it with gregor connect install", err, d.PluginPath())
		}
		d.Plugins = append(d.Plugins, plugin)
	}
	if len(d.Plugins) == 0 {
		return d, nil
	}

	d.Worker, err = ReadPlugin(filepath.Join(path, WorkerFolder))
	if err != nil {
		return d, fmt.Errorf("%w. Running gregor connect install for any plug-in installs Kafka's worker again", err)
	}
	return d, nil
}

// ClassPath returns the argument of Java's -cp for Kafka's worker. It includes Log4j 2 and its binding for SLF4J.
func (d Directory) ClassPath() string { return filepath.Join(d.Path, WorkerFolder, "*") }

// PluginPath returns the worker's plugin.path. Everything in it can be found with plugin.discovery=service_load.
func (d Directory) PluginPath() string { return filepath.Join(d.Path, PluginsFolder) }

// Sum changes whenever the worker or a plug-in is installed with other files, or removed.
func (d Directory) Sum() string {
	sum := sha256.New()
	fmt.Fprintln(sum, d.Worker.Sum)
	for _, plugin := range d.Plugins {
		fmt.Fprintln(sum, plugin.Name, plugin.Sum)
	}
	return fmt.Sprintf("%x", sum.Sum(nil))
}

// Find returns the installed class that has this name or alias, and its plug-in.
func (d Directory) Find(name string) (Plugin, Class, bool) {
	for _, plugin := range d.Plugins {
		for _, class := range plugin.Classes {
			if class.Matches(name) {
				return plugin, class, true
			}
		}
	}
	return Plugin{}, Class{}, false
}

// Verify reads every installed file, and reports the folders that differ from their manifests.
func (d Directory) Verify() error {
	if len(d.Plugins) == 0 {
		return nil
	}

	problems := []error{d.Worker.Verify()}
	for _, plugin := range d.Plugins {
		problems = append(problems, plugin.Verify())
	}
	return errors.Join(problems...)
}
