// SPDX-License-Identifier: Apache-2.0

package takeover

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/quorum"
	"gregor/internal/broker/storage"
	"gregor/internal/config"
)

// Config is what a Takeover needs of its node.
type Config struct {
	FS       vfs.FS
	Live     *config.Live
	Log      *slog.Logger
	Now      func() time.Time
	Features []meta.FeatureRange
	NewID    func() meta.UUID
	// Dial opens a connection. Unless tlsListener is "", it uses TLS with the certificates of that listener.
	Dial func(ctx context.Context, addr, tlsListener string) (net.Conn, error)
	// ZooKeeper connects to an ensemble; nil uses Dial. Tests replace it.
	ZooKeeper func(servers []string) (ZooKeeper, error)
}

// Takeover is the part of a node's start that concerns Kafka's directories.
//
// The goroutine that starts the node calls Prepare, Run and Join, in this order, and Close at the end. On a
// node without Kafka's files they change nothing. After Run, the other methods may be called on any goroutine.
type Takeover struct {
	cfg   Config
	locks locks
	// written has the paths as the settings name them. Prepare replaces them in Config.Live.
	written *config.Broker
	dirs    []directory
	// isDue tells that the directories are still Kafka's alone.
	isDue   bool
	pending *Pending
	// wasFinished is set once the takeover is found to be finished since the start. isLooking is set during that search.
	wasFinished, isLooking atomic.Bool
}

// New returns a Takeover. It reads no files.
func New(cfg Config) *Takeover {
	return &Takeover{cfg: cfg, locks: locks{fs: cfg.FS}, written: cfg.Live.Broker()}
}

// Prepare locks Kafka's directories if the user has agreed to a takeover, and makes the node use their homes.
func (t *Takeover) Prepare() error {
	if err := refuseHomes(t.cfg.FS, Paths(t.written)); err != nil {
		return err
	}
	dirs := survey(t.cfg.FS, Paths(t.written))
	hasBegun := slices.ContainsFunc(dirs, hasHome)
	switch {
	case slices.ContainsFunc(dirs, isUndone):
		return errors.New("the way back to Kafka was interrupted: run gregor takeover undo again")
	case !hasBegun && !slices.ContainsFunc(dirs, isKafkas):
		return RefuseWithoutKafka(t.cfg.FS, t.cfg.Live.Settings())
	case !hasBegun && !t.cfg.Live.Settings().TakesOver():
		return refusal(dirs[slices.IndexFunc(dirs, isKafkas)])
	}

	homes := map[string]string{}
	for _, d := range dirs {
		isNew := hasBegun && !d.hasHome && !d.isStaged
		if isNew && isKafkas(d) {
			return fmt.Errorf("%s %w, and was not taken over with the other directories of this node: remove it from log.dirs", d.path, ErrKafkaDirectory)
		}
		if isNew && d.isFormatted && !d.isFinished {
			continue // It was added as an ordinary directory.
		}
		if d.isFormatted && !d.isFinished {
			if err := t.locks.take(d.path); err != nil {
				return err
			}
		}
		homes[d.path] = d.home()
		t.dirs = append(t.dirs, d)
	}

	t.isDue = !hasBegun
	return t.cfg.Live.Relocate(homes)
}

// Run takes the directories over, or completes what an earlier start has begun.
func (t *Takeover) Run(ctx context.Context) (err error) {
	if t.dirs == nil {
		return nil
	}
	if t.isDue {
		if err := t.checkAndStage(ctx); err != nil {
			return err
		}
	}

	t.locks.created = nil // From here on a killed node leaves them too.
	if err := t.commit(); err != nil {
		return err
	}
	t.pending, err = readJSON[Pending](t.cfg.FS, t.metadataFile(pendingName))
	return err
}

// metadataFile returns the path of a file in the home of the metadata log.
func (t *Takeover) metadataFile(name string) string {
	return filepath.Join(t.written.MetadataLogDir, HomeName, name)
}

func (t *Takeover) checkAndStage(ctx context.Context) error {
	began := time.Now()
	p := &plan{}
	t.examine(ctx, p, t.dirs)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if len(p.Running) > 0 {
		p.refusef("all nodes of Kafka must be stopped first, because Gregor cannot join them: %w", errors.Join(p.Running...))
	}
	if len(p.Refusals) > 0 {
		return fmt.Errorf("the takeover is refused, and no file was changed (see %s):\n%w", Guide, errors.Join(p.Refusals...))
	}

	for _, note := range p.Notes {
		t.cfg.Log.Warn("the takeover changes or ignores something", "note", note)
	}
	if err := t.stage(p); err != nil {
		return errors.Join(withOwnerAdvice(err), removeAll(t.cfg.FS, t.dirs, stagedName))
	}
	t.cfg.Log.Warn("this node takes over Kafka's data; gregor takeover undo goes back without what is written from now on, "+
		"and gregor takeover finish frees Kafka's files", "cluster", p.Cluster, "logs", p.Logs, "segments", p.Segments, "took", time.Since(began))
	return nil
}

// stage builds and syncs the future homes.
func (t *Takeover) stage(p *plan) error {
	fsys := t.cfg.FS
	if err := removeAll(fsys, t.dirs, stagedName); err != nil {
		return err
	}
	for _, k := range p.dirs {
		staged := filepath.Join(k.Path, stagedName)
		if err := t.makeFolder(staged); err != nil {
			return err
		}
		if err := k.LinkInto(fsys, staged); vfs.IsNoSpace(err) {
			return fmt.Errorf("the disk of %s is full: %w", k.Path, err)
		} else if err != nil {
			return fmt.Errorf("link the segments of %s, which needs a file system with hard links: %w", k.Path, err)
		}
		o := origin{Directories: Paths(t.written), Logs: len(k.Logs), Others: p.others}
		if err := writeJSON(fsys, filepath.Join(staged, originName), o); err != nil {
			return err
		}
		if k.Path == t.written.MetadataLogDir {
			if err := t.stageMetadata(p, k, staged); err != nil {
				return err
			}
		}
		if err := fsys.SyncDir(k.Path); err != nil {
			return err
		}
	}
	return nil
}

func (t *Takeover) makeFolder(path string) error {
	fsys, parent := t.cfg.FS, filepath.Dir(path)
	if !exists(fsys, parent) { // It is a new metadata.log.dir.
		if err := fsys.MkdirAll(parent); err != nil {
			return err
		}
		if err := fsys.SyncDir(filepath.Dir(parent)); err != nil {
			return err
		}
	}

	if t.written.IsSecured() {
		return vfs.MkdirPrivate(fsys, path)
	}
	return fsys.MkdirAll(path)
}

// stageMetadata stores the translated metadata in the form of a metadata directory. It founds the cluster if this
// node has the newest, and later tells what has changed since the takeover.
func (t *Takeover) stageMetadata(p *plan, k *storage.KafkaDir, staged string) error {
	self := quorum.Voter{ID: k.NodeID, Directory: k.DirectoryID}
	first := quorum.Bootstrap{Node: self.ID, Directory: self.Directory, Cluster: k.ClusterID, Voters: []quorum.Voter{self}}
	if err := (&quorum.Salvage{Image: p.image}).Restore(t.cfg.FS, filepath.Join(staged, baselineName), first); err != nil {
		return err
	}
	return writeJSON(t.cfg.FS, filepath.Join(staged, pendingName), p.pending)
}

// commit turns the staged folders into homes.
func (t *Takeover) commit() error {
	for _, d := range t.dirs {
		isStaged := !d.hasHome && (d.isStaged || t.isDue)
		if isStaged {
			if err := t.cfg.FS.Rename(filepath.Join(d.path, stagedName), d.home()); err != nil {
				return err
			}
		}
		// A start that was killed may have renamed the folder without a sync.
		if isStaged || d.hasHome {
			if err := t.cfg.FS.SyncDir(d.path); err != nil {
				return err
			}
		}
	}
	return nil
}

// removeAll durably removes a folder from each directory that has it.
func removeAll(fsys vfs.FS, dirs []directory, name string) error {
	for _, d := range dirs {
		if !exists(fsys, d.path, name) {
			continue
		}
		if err := fsys.RemoveAll(filepath.Join(d.path, name)); err != nil {
			return err
		}
		if err := fsys.SyncDir(d.path); err != nil {
			return err
		}
	}
	return nil
}

// FSOf returns the file system through which a log directory is opened, so that Kafka's files stay as they are.
func (t *Takeover) FSOf(path string) vfs.FS {
	if slices.ContainsFunc(t.dirs, func(d directory) bool { return d.home() == path && !d.isFinished }) {
		return vfs.CopyOnWrite(t.cfg.FS)
	}
	return t.cfg.FS
}

// Close ends the locks.
func (t *Takeover) Close() { t.locks.release() }
