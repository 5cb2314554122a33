// SPDX-License-Identifier: Apache-2.0

package handover

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/node/takeover"
	"gregor/internal/broker/node/takeover/kafkameta"
	"gregor/internal/broker/storage"
)

// Finish deletes the files that Kafka's directories replace, also while Kafka runs. It first passes their sizes to confirm,
// and changes nothing if confirm returns an error. An interrupted call can be repeated.
func (n *Node) Finish(confirm func([]takeover.Held) error) error {
	dirs := n.directories()
	if !slices.ContainsFunc(dirs, func(d directory) bool { return hasFolder(n.FS, d.path) }) {
		return errNoHandover
	}
	release, err := n.lock(homeOf)
	if err != nil {
		return err
	}
	defer release()

	var all []string
	var sizes []takeover.Held
	for _, d := range dirs {
		paths, err := n.replacedFiles(d)
		if err != nil {
			return err
		}
		held := takeover.Held{Dir: d.home}
		for _, path := range paths {
			n.measure(&held, path)
		}
		all, sizes = append(all, paths...), append(sizes, held)
	}
	if err := n.checkKafkaHasRun(); err != nil {
		return err
	}
	if err := confirm(sizes); err != nil {
		return err
	}

	// No file is deleted before every directory refuses the way back.
	for _, d := range dirs {
		if err := n.markFreed(d); err != nil {
			return err
		}
	}
	for _, path := range all {
		if err := n.FS.RemoveAll(path); err != nil {
			return err
		}
	}
	return nil
}

func (n *Node) replacedFiles(d directory) ([]string, error) {
	o, err := n.readOrigin(d)
	if err != nil {
		return nil, err
	}
	if !isFreed(n.FS, d.home) && stopOf(n.FS, d.home) != o.Stop {
		return nil, fmt.Errorf("%s has been used by Gregor since the handover, so it may have records that Kafka lacks: "+
			"keep both, and %s", d.home, mirrorMaker)
	}
	paths, err := storage.ReplacedByExport(n.FS, d.home, o.Logs)
	return append(paths, filepath.Join(d.home, metadataLog), filepath.Join(d.path, takeover.GuardName)), err
}

// checkKafkaHasRun asks for more than a start: Kafka must have joined its quorum, and a broker must have opened its logs.
func (n *Node) checkKafkaHasRun() error {
	b, dirs := n.Settings.Broker(), n.directories()
	hasNotRun := errors.New("nothing was changed, because Kafka has not run on this node: start it with " + n.PropertiesFile() +
		", and check your data first")
	folder := filepath.Join(dirs[0].kafka(), metadataLog)
	switch {
	case n.isTakenOver(dirs[0]) && !takeover.IsUnfinished(n.FS, dirs[0].kafka()):
		return nil // Finishing that takeover has deleted Kafka's metadata.
	case !exists(n.FS, folder):
		return hasNotRun
	}

	cluster, err := kafkameta.ReadKRaft(n.FS, folder)
	if err != nil {
		return fmt.Errorf("it is unknown whether Kafka has run on this node: %w", err)
	}
	_, isRegistered := cluster.Controllers[b.NodeID]
	if b.IsBroker {
		isRegistered = cluster.Brokers[b.NodeID] != nil && !slices.ContainsFunc(b.LogDirs, n.isUnopened)
	}
	if !isRegistered {
		return hasNotRun
	}
	// A broker that cannot be handed over may have the only copy of some records, and needs Gregor's cluster to serve them.
	if missing := cluster.UnregisteredHosts(); len(missing) > 0 {
		return fmt.Errorf("nothing was changed, because the brokers %v have replicas and have not joined Kafka: hand them over too, "+
			"or run gregor handover undo on all nodes. If one has lost its disk, see %s", missing, lostDiskGuide)
	}
	return nil
}

// isUnopened tells whether no registered broker has opened Kafka's folder in a directory. Such a folder
// may still have the marker of the export.
func (n *Node) isUnopened(dir string) bool {
	folder := filepath.Join(dir, folderName)
	return stopOf(n.FS, folder) == stoppedMarker() || storage.IsUnopenedExport(n.FS, folder)
}

// measure ignores errors, because the sizes are only shown.
func (n *Node) measure(held *takeover.Held, path string) {
	switch info, err := n.FS.Stat(path); {
	case err != nil:
	case info.IsDir():
		entries, _ := n.FS.List(path)
		for _, e := range entries {
			n.measure(held, filepath.Join(path, e.Name()))
		}
	case vfs.IsLinked(info):
		held.Bytes += info.Size()
	default:
		held.Bytes, held.Unshared = held.Bytes+info.Size(), held.Unshared+info.Size()
	}
}

// markFreed overwrites one byte, which is atomic and works on a full disk.
func (n *Node) markFreed(d directory) error {
	path := filepath.Join(d.home, metaProperties)
	properties, err := vfs.ReadFile(n.FS, path)
	if err != nil {
		return err
	}
	version := versionLine().FindSubmatchIndex(properties)
	if version == nil {
		return fmt.Errorf("%s has no version: add the line version=1", path)
	}

	f, err := n.FS.OpenRW(path)
	if err != nil {
		return err
	}
	_, err = f.WriteAt([]byte(freedVersion), int64(version[2]))
	if err == nil {
		err = f.Sync()
	}
	return cmp.Or(err, f.Close())
}
