// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"gregor/internal/base/vfs"
	"gregor/internal/base/wait"
	"gregor/internal/broker/storage/segment"
)

// Close stops cleanly: it flushes all logs and writes snapshots, indexes, checkpoints and the
// catalogue. If the disk has no room for those files, Close succeeds once all records are synced,
// and the next start rebuilds the files as after a kill.
func (d *Dir) Close() error {
	logs := d.stop()
	if logs == nil && d.goroutines.stopped.Load() {
		return nil
	}
	d.goroutines.stopped.Store(true)
	err := d.Err()
	if err == nil {
		err = d.closeClean(logs)
	}
	if err != nil && !lacksSpace(err) {
		d.boot.noteFailure() // a sync may have failed
	}
	d.releaseAll(logs)
	err = cmp.Or(err, d.durablePoints.Close())
	err = cmp.Or(err, d.lock.Close())
	return err
}

func (d *Dir) closeClean(logs []*Log) error {
	for _, l := range logs {
		if err := l.tail.end(); err != nil {
			return err
		}
	}

	d.sealAll()
	if err := d.Err(); err != nil {
		return err
	}

	w := &cleanStopFiles{d: d, catalogue: map[Name]*cataloguedLog{}}
	if d.unsealed() {
		// A missing transaction index could mean that no transaction was aborted. So the stop
		// must not count as clean: the next start then rebuilds the index from the batches.
		return w.syncRecords(logs)
	}
	switch err := w.writeAll(logs); {
	case lacksSpace(err):
		return w.syncRecords(logs)
	case err != nil:
		return err
	}
	if err := w.sync(); err != nil {
		return err
	}

	if err := d.markClean(logs, w.catalogue); !lacksSpace(err) {
		return err
	}
	return nil
}

func lacksSpace(err error) bool { return vfs.IsNoSpace(err) || errors.Is(err, ErrNoSpace) }

// markClean ends a stop whose logs are synced. all has their entries of the catalogue.
func (d *Dir) markClean(logs []*Log, all map[Name]*cataloguedLog) error {
	for _, l := range logs {
		if !l.filesOpen.Load() {
			continue
		}
		l.flushed.Store(l.end.Load())
		l.times.saveAtStop()
		l.mu.Lock()
		l.sealedUpTo = l.end.Load()
		pt := l.durablePointLocked(l.end.Load())
		l.mu.Unlock()
		if err := d.durablePoints.Set(l.key(), pt, false); err != nil {
			return err
		}
	}

	if err := d.durablePoints.Sync(); err != nil {
		return err
	}
	if err := d.removeJournal(); err != nil {
		return err
	}

	d.logs.mu.Lock()
	unknown := 0
	for n, k := range d.logs.onDisk {
		if k != nil {
			all[n] = k
		} else {
			unknown++ // never opened: the next start reads its directory
		}
	}
	for _, f := range d.logs.futures {
		if f.log == nil {
			unknown++
		}
	}
	d.logs.mu.Unlock()

	if d.unreported.forbidsCleanStop() || (!d.lastStop.clean && (unknown > 0 || d.boot.hasUnhandledLosses())) {
		// They were not recovered after the last unclean stop, or their losses were not reported, so the
		// next start must do that: no marker is written.
		return d.checkpoints.write()
	}
	if err := d.checkpoints.write(); err != nil {
		return err
	}

	names := make([]Name, 0, len(all))
	for n := range all {
		names = append(names, n)
	}
	slices.SortFunc(names, compareNames)
	nonce := randomID()
	write := func(f io.WriterAt) error { return writeCatalogue(io.NewOffsetWriter(f, 0), nonce, names, all) }
	if err := vfs.StreamFileAtomic(d.fs, filepath.Join(d.path, catalogueName), write); err != nil {
		return err
	}
	b, err := json.Marshal(cleanMarker{BrokerEpoch: d.brokerEpoch.Load(), Catalogue: hex.EncodeToString(nonce[:])})
	if err != nil {
		return err
	}
	return vfs.WriteFileAtomic(d.fs, filepath.Join(d.path, cleanShutdownName), b)
}

// cleanStopFiles writes the files of the logs at a clean stop, and collects them to sync them together.
type cleanStopFiles struct {
	d *Dir

	mu        sync.Mutex // a leaf; guards what follows while writeAll runs
	paths     []string
	dirs      []string
	catalogue map[Name]*cataloguedLog
}

// logsInOneGo is how many logs a goroutine writes in a row, so that a small directory needs only one.
const logsInOneGo = 64

// writeAll writes several logs at a time: the time is that of the system calls that create their files.
func (w *cleanStopFiles) writeAll(logs []*Log) error {
	chunks := slices.Collect(slices.Chunk(logs, logsInOneGo))
	return wait.InParallel(len(chunks), syncsAtOnce, func(i int) error {
		for _, l := range chunks[i] {
			if err := w.write(l); err != nil {
				return fmt.Errorf("close log %s: %w", l.name, err)
			}
		}
		return nil
	})
}

func (w *cleanStopFiles) write(l *Log) error {
	entry := l.catalogueEntry
	if l.filesOpen.Load() {
		if err := w.log(l); err != nil {
			return err
		}
		if w.d.isFuture(l) {
			return nil // the next start reads its end from the files
		}
		l.mu.Lock()
		entry = l.catalogueEntryLocked()
		l.mu.Unlock()
	}
	if entry == nil {
		return nil // The files differ from the catalogue, and their recovery has failed. The next start reads them again.
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.catalogue[l.name] = entry
	return nil
}

func (w *cleanStopFiles) log(l *Log) error {
	for _, s := range *l.segs.Load() {
		if err := s.Trim(); err != nil {
			return err
		}
	}
	l.expiry.saveTimeline()
	if err := l.txnIndexes.note(l.active); err != nil {
		return err
	}
	if err := l.active.WriteIndexes(false); err != nil {
		return err
	}
	if err := l.writeEpochs(false); err != nil {
		return err
	}
	end := l.end.Load()
	if end > l.active.Base() || end > l.start.Load() {
		if err := l.streamSnapshot(end); err != nil {
			return err
		}
	}
	w.syncLater(l, end)
	return l.removeLeftovers(end)
}

// streamSnapshot writes the producers of a closed log without encoding them all in memory, for which a full node has no room.
func (l *Log) streamSnapshot(end int64) error {
	return l.replaceFileBy(segment.FileName(end, segment.SnapshotSuffix), false, func(f io.WriterAt) error {
		l.mu.Lock()
		defer l.mu.Unlock()
		return l.producers.WriteSnapshot(f, l.tiering.snapshotsAllBatches())
	})
}

func (w *cleanStopFiles) syncLater(l *Log, end int64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, name := range []string{segment.FileName(end, segment.SnapshotSuffix), epochCheckpointName, partitionMetaName} {
		w.paths = append(w.paths, filepath.Join(l.path, name))
	}
	for _, s := range append([]*segment.Segment{l.active}, l.commits.dirty...) {
		for _, kind := range []string{segment.LogSuffix, segment.IndexSuffix, segment.TimeSuffix, segment.TxnSuffix} {
			w.paths = append(w.paths, s.Path(kind))
		}
	}
	w.dirs = append(w.dirs, l.path)
}

// removeLeftovers removes files that a start from the catalogue would not find: segments that
// wait for file.delete.delay.ms, and producer snapshots of earlier stops, which belong to no
// segment. The recovery checkpoint must go too, because such a start does not look for it.
func (l *Log) removeLeftovers(end int64) error {
	entries, err := l.dir.fs.List(l.path)
	if err != nil {
		return err
	}
	keep := map[int64]bool{end: true}
	for _, s := range *l.segs.Load() {
		keep[s.Base()] = true
	}
	for _, e := range entries {
		if e.Name() == recoveryCheckpointName {
			if err := l.dir.fs.Remove(l.checkpoint.path()); err != nil {
				return err
			}
			continue
		}

		base, suffix, ok := parseFileName(e.Name())
		if ok && (strings.HasSuffix(suffix, segment.DeletedSuffix) || (suffix == segment.SnapshotSuffix && !keep[base])) {
			_ = l.dir.fs.Remove(filepath.Join(l.path, e.Name())) // tried again at the next stop
		}
	}
	return nil
}

// syncRecords syncs the files that the logs already have.
func (w *cleanStopFiles) syncRecords(logs []*Log) error {
	for _, l := range logs {
		if l.filesOpen.Load() {
			w.syncLater(l, l.end.Load())
		}
	}
	return w.sync()
}

func (w *cleanStopFiles) sync() error {
	d := w.d
	if err := d.wholeSync.run(d.fs, d.path); !errors.Is(err, vfs.ErrUnsupported) {
		return err
	}
	if err := wait.InParallel(len(w.paths), syncsAtOnce, func(i int) error { return d.syncFile(w.paths[i]) }); err != nil {
		return err
	}
	if err := wait.InParallel(len(w.dirs), syncsAtOnce, func(i int) error { return d.fs.SyncDir(w.dirs[i]) }); err != nil {
		return err
	}
	return d.fs.SyncDir(d.path)
}

// lastStop is what the start has found out about the stop before it. It does not change after OpenDir.
type lastStop struct {
	clean bool
	// byKafka is set at the first start after the takeover of a directory that was closed cleanly.
	byKafka bool
	// sameBoot is set if the system was not restarted since the last start.
	sameBoot bool
	// brokerEpoch is what a clean stop has written, or -1.
	brokerEpoch int64
}

// cleanMarker is the content of .kafka_cleanshutdown. Kafka ignores fields it
// does not know; Catalogue binds the catalogue to this one stop.
type cleanMarker struct {
	Version     int    `json:"version"`
	BrokerEpoch int64  `json:"brokerEpoch"`
	Catalogue   string `json:"gregorCatalogue,omitempty"`
	// ByKafka is set by the takeover of a directory that Kafka has closed cleanly.
	ByKafka bool `json:"gregorByKafka,omitempty"`
}

// removeCleanMarker reads the marker of a clean stop and removes it, durably,
// before anything is changed.
func (d *Dir) removeCleanMarker() (m cleanMarker, err error) {
	path := filepath.Join(d.path, cleanShutdownName)
	b, err := vfs.ReadFile(d.fs, path)
	if errors.Is(err, fs.ErrNotExist) {
		return m, nil
	}
	if err != nil {
		return m, err
	}
	d.lastStop.clean = true
	m.BrokerEpoch = -1
	if json.NewDecoder(bytes.NewReader(b)).Decode(&m) == nil {
		d.lastStop.brokerEpoch, d.lastStop.byKafka = m.BrokerEpoch, m.ByKafka
	} else {
		m = cleanMarker{}
	}
	if err := d.fs.Remove(path); err != nil {
		return m, err
	}
	return m, d.fs.SyncDir(d.path)
}

// Abandon stops without writing anything, as a killed process would.
func (d *Dir) Abandon() {
	logs := d.stop()
	if d.goroutines.stopped.Swap(true) {
		return
	}
	d.releaseAll(logs)
	_ = d.durablePoints.Close()
	_ = d.lock.Close()
}

// stop ends the goroutines and lets go of all files.
func (d *Dir) stop() []*Log {
	d.logs.mu.Lock()
	already := d.logs.closing
	d.logs.closing = true
	sorted := d.openLogsLocked()
	d.logs.mu.Unlock()
	if already {
		return nil
	}
	logs := sorted()
	for _, l := range logs {
		l.closed.Store(true)
	}
	close(d.goroutines.quit)
	for _, l := range logs {
		l.keys.close()
	}
	d.goroutines.running.Wait()
	d.committer.stop()
	d.metadataCommitter.stop()
	d.committer.coldReads.stop()
	return logs
}

func (d *Dir) releaseAll(logs []*Log) {
	for _, l := range logs {
		l.mu.Lock()
		l.dropHandleLocked()
		l.memory.countLocked()
		l.mu.Unlock()
	}
	d.memory.stop()
	d.tails.dropAll()
	d.closeJournal()
	d.files.CloseAll()
}
