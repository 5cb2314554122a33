// SPDX-License-Identifier: Apache-2.0

// Package install fills the directory of Java plug-ins that package plugindir reads.
//
// A plug-in is fetched, checked and loaded in a staging folder, and only then renamed to its place. So one that is
// refused leaves the installed ones as they were.
//
// An installation takes these steps:
//
//  1. The command locks the directory, and puts the files into .staging. Checked downloads stay in .downloads
//     until an installation succeeds. For plain coordinates, the user's Maven adds the dependencies, without
//     the jars of Kafka's worker.
//  2. A JVM loads each class with Kafka's own class loader. Those that load are declared in
//     gregor-services.jar, so that the worker can use plugin.discovery=service_load instead of scanning at each
//     start.
//  3. It refuses files in which two folders, or two jars with conflicting classes and no libraries beside them,
//     each hold a plug-in (layout.go). If classes of the replaced plug-in are gone, it asks the worker whether
//     a connector uses them.
//  4. It writes the manifest, syncs the files, and renames the folder to its place. A replacement takes two
//     renames. After a crash between them the plug-in is missing, and the same command installs it again.
package install

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"gregor/internal/base/vfs"
	"gregor/internal/service/connect/plugindir"
)

// Installer installs into one directory. All fields must be set.
type Installer struct {
	Dir          string       // is absolute
	Repositories []Repository // are asked in this order. Without any, the user's Maven downloads the files.
	Lists        fs.FS        // is [Embedded], except in tests
	Scan         Scanner
	Log          io.Writer                                     // gets a line for each step
	Progress     func(label string, size int64) io.WriteCloser // gets the bytes of one download

	// CheckLoss may refuse an installation that replaces a plug-in by one without some of its classes.
	CheckLoss func(ctx context.Context, before, after plugindir.Directory) error
}

// Request names one plug-in. Only Source is required.
type Request struct {
	Source    string   // is a short name, Maven coordinates, an archive, a jar or a directory
	SHA256    string   // is the sum of the archive or jar
	Name      string   // replaces the name that the source gives
	Libraries []string // are more sources for the same folder
	KafkaHome string   // has the worker's jars in libs
}

// Result describes a successful installation.
type Result struct {
	Plugin, Worker plugindir.Plugin
	Changed        bool     // is false if the same files were installed already
	Warnings       []string // may quote the plug-in
}

// Install adds a plug-in, or replaces the one of the same name.
func (in *Installer) Install(ctx context.Context, request Request) (Result, error) {
	sources, err := request.sources()
	if err != nil {
		return Result{}, err
	}
	if strings.ContainsAny(in.Dir, ","+string(os.PathListSeparator)) {
		return Result{}, fmt.Errorf("the path %s has a comma or a %q, at which Java would split it. Choose another --dir", in.Dir, os.PathListSeparator)
	}

	release, err := lock(in.Dir)
	if err != nil {
		return Result{}, err
	}
	defer release()

	result, err := in.prepare(ctx, request, sources)
	switch {
	case ctx.Err() != nil:
		return Result{}, errors.New("interrupted before the plug-in was installed. Run the command again, which keeps the complete downloads")
	case vfs.IsNoSpace(err):
		return Result{}, fmt.Errorf("%w. Free some space, or choose another --dir", err)
	case err != nil:
		return Result{}, err
	}
	return in.commit(result)
}

func (r Request) sources() (sources []source, err error) {
	for _, argument := range append([]string{r.Source}, r.Libraries...) {
		parsed, err := parseSource(argument)
		if err != nil {
			return nil, err
		}
		sources = append(sources, parsed)
	}

	switch {
	case r.SHA256 == "":
	case !isSum(r.SHA256, sha256.Size):
		return nil, errors.New("--sha256 needs 64 hexadecimal digits")
	case sources[0].kind == fromShortName || sources[0].kind == fromDir:
		return nil, errors.New("--sha256 is for one archive or jar. A directory has no checksum, and the checksums for short names are built in")
	}
	sources[0].sum = strings.ToLower(r.SHA256)
	return sources, nil
}

// prepare does everything that may refuse the plug-in.
func (in *Installer) prepare(ctx context.Context, request Request, sources []source) (r Result, err error) {
	if err := os.MkdirAll(filepath.Join(in.Dir, downloadsFolder), 0o755); err != nil {
		return r, err
	}
	staged, err := in.stagePlugin(ctx, sources)
	if err != nil {
		return r, err
	}
	r.Plugin = staged.Plugin
	r.Plugin.Name = cmp.Or(request.Name, r.Plugin.Name)
	if request.Name != "" {
		staged.layout = nil // A name says that the files are one plug-in.
	}
	if !isName(r.Plugin.Name) {
		return r, fmt.Errorf("%.200q is not a valid name for a plug-in. Give --name one of letters, digits and .-_", r.Plugin.Name)
	}

	if err := staged.layout.checkManifests(); err != nil {
		return r, naming(sources[0].label, err)
	}
	if err := in.checkUnresolved(&r, staged.unresolved); err != nil {
		return r, err
	}

	if r.Worker, err = in.stageWorker(ctx, request.KafkaHome); err != nil {
		return r, err
	}
	if err := in.load(ctx, &r, sources[0], staged.layout); err != nil {
		return r, naming(sources[0].label, errors.Join(err, staged.unresolved))
	}
	if err := in.checkBesideOthers(&r); err != nil {
		return r, err
	}
	if err := in.checkDropped(ctx, &r); err != nil {
		return r, err
	}

	if r.Worker.Sum == "" {
		if err := seal(&r.Worker); err != nil {
			return r, err
		}
	}
	err = seal(&r.Plugin)
	return r, err
}

// load finds the classes of the staged plug-in.
func (in *Installer) load(ctx context.Context, r *Result, from source, own *layout) error {
	fmt.Fprintf(in.Log, "Loading the classes of %s\n", r.Plugin.Name)
	found, err := in.Scan(ctx, r.Worker.Path, r.Plugin.Path)
	if err != nil {
		return err
	}
	if err := own.checkClasses(found); err != nil {
		return err
	}

	if from.kind == fromShortName && from.name == "avro" {
		// Apicurio's converters come with its library. They cannot run without more jars, and one would take our alias.
		found = slices.DeleteFunc(found, func(class Scanned) bool { return class.Name != plugindir.AvroConverter })
	}
	loaded, failed, err := judge(found, from.required)
	if err != nil {
		return err
	}

	if from.kind != fromShortName {
		for _, class := range failed {
			r.Warnings = append(r.Warnings, class.failure())
		}
	}
	for _, class := range loaded {
		r.Plugin.Classes = append(r.Plugin.Classes, class.Class)
	}
	main := max(0, slices.IndexFunc(loaded, Scanned.IsConnector))
	r.Plugin.Version = cmp.Or(r.Plugin.Version, loaded[main].Version, "unknown")
	return declareServices(r.Plugin.Path, loaded)
}

// checkBesideOthers refuses a second copy of a connector, since the worker would choose one without a word.
func (in *Installer) checkBesideOthers(r *Result) error {
	if err := checkSpelling(vfs.OS(), in.Dir, r.Plugin.Name); err != nil {
		return err
	}

	names, err := Names(in.Dir)
	if err != nil {
		return err
	}

	for _, name := range names {
		other, err := plugindir.ReadPlugin(filepath.Join(in.Dir, plugindir.PluginsFolder, name))
		if name == r.Plugin.Name {
			if err == nil && other.Source != r.Plugin.Source {
				r.Warnings = append(r.Warnings, "this replaces what was installed from "+other.Source)
			}
			continue
		}
		if err != nil {
			r.Warnings = append(r.Warnings, fmt.Sprintf("%v. Install it again, or run gregor connect uninstall %s", err, name))
		}

		for _, class := range other.Classes {
			if class.IsConnector() && slices.ContainsFunc(r.Plugin.Classes, func(c plugindir.Class) bool { return c.Name == class.Name }) {
				return fmt.Errorf("the plug-in %s has %s already. Add --name %s to replace it", name, class.Name, name)
			}
		}
	}
	return nil
}

// checkDropped compares the staged plug-in with the one that it replaces.
func (in *Installer) checkDropped(ctx context.Context, r *Result) error {
	before, _ := plugindir.Read(in.Dir) // A damaged directory runs nothing, and the installation may repair it.
	i := slices.IndexFunc(before.Plugins, func(p plugindir.Plugin) bool { return p.Name == r.Plugin.Name })
	if i < 0 {
		return nil
	}
	after := before
	after.Plugins = slices.Clone(before.Plugins)
	after.Plugins[i] = r.Plugin

	var dropped []string
	for _, class := range before.Plugins[i].Classes {
		if _, _, stays := after.Find(class.Name); !stays {
			dropped = append(dropped, class.Name)
		}
	}
	if len(dropped) == 0 {
		return nil
	}

	if err := in.CheckLoss(ctx, before, after); err != nil {
		return fmt.Errorf("it lacks classes of the %s that was installed from %s: %w", r.Plugin.Name, before.Plugins[i].Source, err)
	}
	r.Warnings = append(r.Warnings, fmt.Sprintf("connectors that use these classes will fail, because they are gone: %.2000s",
		strings.Join(slices.Compact(dropped), ", ")))
	return nil
}

// commit publishes the worker first, because a plug-in without one is a damaged directory.
func (in *Installer) commit(r Result) (Result, error) {
	workerChanged, err := publish(&r.Worker, filepath.Join(in.Dir, plugindir.WorkerFolder))
	if err != nil {
		return Result{}, err
	}
	pluginChanged, err := publish(&r.Plugin, filepath.Join(in.Dir, plugindir.PluginsFolder, r.Plugin.Name))
	if err != nil {
		return Result{}, err
	}

	r.Changed = workerChanged || pluginChanged
	return r, os.RemoveAll(filepath.Join(in.Dir, downloadsFolder))
}
