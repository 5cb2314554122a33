// SPDX-License-Identifier: Apache-2.0

package install

import (
	"context"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"strings"

	"gregor/internal/base/bytesize"
	"gregor/internal/service/connect/plugindir"
)

// stagedPlugin is a plug-in whose classes have not been loaded yet.
type stagedPlugin struct {
	plugindir.Plugin
	layout     *layout // is that of the first source's files; nil for a short name
	unresolved error   // is why the dependencies that it may have are missing
}

// stagePlugin puts the files of the sources into a new folder. The first source is the plug-in, and the others are libraries.
func (in *Installer) stagePlugin(ctx context.Context, sources []source) (plugin stagedPlugin, _ error) {
	main := sources[0]
	to := &folder{path: filepath.Join(in.Dir, stagingFolder, "plugin")}
	plugin.Plugin = plugindir.Plugin{Name: main.name, Path: to.path, Version: main.version, Source: main.label}

	if err := in.fetch(ctx, main, to); err != nil {
		return plugin, err
	}
	if to.jars == 0 {
		return plugin, fmt.Errorf("%s contains no jar. Name the built connector, not its sources", main.label)
	}
	describe(&plugin.Plugin)
	if main.kind == fromShortName {
		list, _ := ReadList(in.Lists, main.name) // fetch has read it.
		plugin.Version, plugin.License = list.Version, list.License
	} else {
		plugin.layout = readLayout(to.path)
	}

	for _, library := range sources[1:] {
		if err := in.fetch(ctx, library, to); err != nil {
			return plugin, err
		}
		plugin.Source += " --add " + library.label
	}

	if !main.hasDependencies() {
		return plugin, nil
	}
	jars, unresolved := in.resolve(ctx, sources)
	plugin.unresolved = unresolved
	return plugin, in.addDependencies(ctx, jars, sources, to)
}

func (in *Installer) fetch(ctx context.Context, from source, to *folder) (err error) {
	switch from.kind {
	case fromShortName:
		return in.fetchList(ctx, from.name, to)
	case fromCoordinates:
		return in.fetchCoordinates(ctx, from, to)
	case fromDir:
		return naming(from.label, to.copyDir(ctx, from.path))
	}

	if from.sum != "" {
		if err := (artifact{sum: from.sum}).check(from.path); err != nil {
			return naming(from.label, err)
		}
	}
	return naming(from.label, to.unpack(ctx, from.path, from.label))
}

func naming(label string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", label, err)
}

func (in *Installer) fetchCoordinates(ctx context.Context, from source, to *folder) error {
	name := path.Base(from.path)
	files, err := in.downloadAll(ctx, name, []artifact{{path: from.path, sum: from.sum}})
	if err != nil {
		return err
	}
	return naming(name, to.unpack(ctx, files[0], name))
}

func (in *Installer) fetchList(ctx context.Context, name string, to *folder) error {
	list, err := ReadList(in.Lists, name)
	if err != nil {
		return err
	}

	missing, err := copyInstalled(ctx, list, filepath.Join(in.Dir, plugindir.PluginsFolder, name), to)
	if err != nil {
		return err
	}

	title := name
	if name == plugindir.WorkerFolder {
		title = "Kafka's worker"
	}
	title += fmt.Sprintf(" %s (%d jars, %s)", list.Version, len(missing.jars), bytesize.Text(missing.Size()))
	files, err := in.downloadAll(ctx, title, missing.jars)
	if err != nil {
		return err
	}
	for i, jar := range missing.jars {
		if err := to.copyFile(ctx, files[i], path.Base(jar.path)); err != nil {
			return err
		}
	}

	if firstMatch(in.Lists, name+"/*") == "" {
		return nil
	}
	return packClasses(in.Lists, name, filepath.Join(to.path, "gregor-"+name+".jar"))
}

// copyInstalled copies the jars of a list that are intact in dir, and returns the others.
func copyInstalled(ctx context.Context, list List, dir string, to *folder) (missing List, err error) {
	for _, jar := range list.jars {
		base := path.Base(jar.path)
		file := filepath.Join(dir, base)
		if jar.check(file) != nil {
			missing.jars = append(missing.jars, jar)
			continue
		}
		if err := to.copyFile(ctx, file, base); err != nil {
			return List{}, err
		}
	}
	return missing, nil
}

// stageWorker returns the installed worker if it can stay, and otherwise a staged one.
func (in *Installer) stageWorker(ctx context.Context, kafkaHome string) (plugindir.Plugin, error) {
	to := &folder{path: filepath.Join(in.Dir, stagingFolder, plugindir.WorkerFolder)}
	if kafkaHome != "" {
		return copyWorker(ctx, kafkaHome, to)
	}

	list, err := ReadList(in.Lists, plugindir.WorkerFolder)
	if err != nil {
		return plugindir.Plugin{}, err
	}

	installed, _ := plugindir.ReadPlugin(filepath.Join(in.Dir, plugindir.WorkerFolder)) // One without a manifest is replaced.
	if installed.Source == plugindir.KafkaHomeSource {
		if err := installed.Verify(); err != nil {
			return installed, fmt.Errorf("%w, with --kafka-home", err)
		}
		return installed, nil
	}
	if maps.Equal(installed.Files, list.sums()) && installed.Verify() == nil {
		return installed, nil
	}

	worker := plugindir.Plugin{Path: to.path, Version: list.Version, Source: plugindir.WorkerFolder, License: list.License}
	return worker, in.fetchList(ctx, plugindir.WorkerFolder, to)
}

func copyWorker(ctx context.Context, kafkaHome string, to *folder) (plugindir.Plugin, error) {
	files := os.DirFS(kafkaHome)
	runtime := firstMatch(files, "libs/connect-runtime-4.*.jar")
	if runtime == "" {
		return plugindir.Plugin{}, fmt.Errorf("%s has no libs/connect-runtime-4.*.jar. Give --kafka-home an unpacked Apache Kafka 4.x", kafkaHome)
	}

	jars, _ := fs.Glob(files, "libs/*.jar") // It fails only for an invalid pattern.
	for _, jar := range jars {
		if strings.HasPrefix(jar, "libs/connect-file-") {
			continue // Kafka's scripts leave it out too, because its connectors reach any file.
		}
		if err := to.copyFile(ctx, filepath.Join(kafkaHome, jar), path.Base(jar)); err != nil {
			return plugindir.Plugin{}, err
		}
	}

	version := strings.TrimSuffix(strings.TrimPrefix(runtime, "libs/connect-runtime-"), ".jar")
	return plugindir.Plugin{Path: to.path, Version: version, Source: plugindir.KafkaHomeSource, License: "that of your copy of Kafka"}, nil
}
