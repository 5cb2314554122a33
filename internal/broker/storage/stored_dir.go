// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"gregor/internal/base/vfs"
	"gregor/internal/base/wait"
	"gregor/internal/broker/storage/epoch"
	"gregor/internal/broker/storage/index"
	"gregor/internal/broker/storage/producer"
	"gregor/internal/broker/storage/segment"
	"gregor/internal/protocol/batch"
)

// This file reads a log directory of Gregor without opening it, for a handover to Kafka. It changes
// nothing, and a node may be running. stored_export.go makes a log directory of Kafka from the result.

// StoredDir is a log directory of Gregor as its files describe it.
type StoredDir struct {
	Path        string
	ClusterID   string
	NodeID      int32
	DirectoryID [16]byte
	// Clean tells that the node has stopped cleanly, and has left no journal. BrokerEpoch is the epoch of that stop.
	Clean       bool
	BrokerEpoch int64
	Generation  Generation
	// Logs are those of partitions. Moving has the folders of the logs that are being moved here.
	Logs   []*StoredLog
	Moving []string
	// Kept has the ids of the kept logs, in hexadecimal.
	Kept []string
}

// StoredLog is the log of a partition in a StoredDir.
type StoredLog struct {
	Name    Name
	TopicID [16]byte
	// Damage says why the log is known to be damaged, and is "" for most logs.
	Damage string
	// HasLosses tells that the log lacks records that no replica could supply.
	HasLosses bool
	// HasOpenTransaction tells that a transaction has records and no marker. It is known only in a clean directory.
	HasOpenTransaction bool

	path   string
	files  []string
	bases  []int64
	start  int64
	epochs []epoch.Entry
	// stopped is nil unless the directory is clean.
	stopped *cataloguedLog
}

// End returns the end offset of a log in a clean directory.
func (l *StoredLog) End() int64 { return l.stopped.end }

// ReadStoredDir reads a directory. It reads no records.
func ReadStoredDir(fsys vfs.FS, path string) (*StoredDir, error) {
	content, err := vfs.ReadFile(fsys, filepath.Join(path, metaPropertiesName))
	if err != nil {
		return nil, err
	}
	m, err := parseMetaProperties(content)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	d := &StoredDir{Path: path, ClusterID: m.clusterID, NodeID: m.nodeID, DirectoryID: m.directoryID}
	if d.Generation, err = (&Dir{fs: fsys, path: path}).Generation(); err != nil {
		return nil, err
	}

	catalogue := d.readStop(fsys)
	d.Clean = catalogue != nil && m.journal == noJournal
	if err := d.list(fsys); err != nil {
		return nil, err
	}
	starts := d.readOffsets(fsys, startOffsetName)
	return d, wait.InParallel(len(d.Logs), syncsAtOnce, func(i int) error {
		l := d.Logs[i]
		l.start, l.stopped = starts[l.Name], catalogue[l.Name]
		if d.Clean && l.stopped == nil {
			l.Damage = "the node had not opened it when it stopped"
		}
		return l.read(fsys)
	})
}

// readStop returns nil unless the directory has the marker of a clean stop, and the catalogue of that stop.
func (d *StoredDir) readStop(fsys vfs.FS) (logs map[Name]*cataloguedLog) {
	var marker cleanMarker
	content, err := vfs.ReadFile(fsys, filepath.Join(d.Path, cleanShutdownName))
	if err != nil || json.Unmarshal(content, &marker) != nil {
		return nil
	}

	var nonce [16]byte
	err = readInPieces(fsys, filepath.Join(d.Path, catalogueName), func(file io.ReaderAt, size int64) (err error) {
		nonce, logs, err = parseCatalogue(file, size)
		return err
	})
	if err != nil || hex.EncodeToString(nonce[:]) != marker.Catalogue {
		return nil
	}
	d.BrokerEpoch = marker.BrokerEpoch
	return logs
}

// readOffsets returns nothing for a checkpoint that is missing or damaged.
func (d *StoredDir) readOffsets(fsys vfs.FS, name string) map[Name]int64 {
	content, _ := vfs.ReadFile(fsys, filepath.Join(d.Path, name))
	offsets, _ := parseOffsets(content)
	return offsets
}

func (d *StoredDir) list(fsys vfs.FS) error {
	entries, err := fsys.List(d.Path)
	if err != nil {
		return err
	}
	for _, e := range entries {
		switch name, isLog := parseLogDir(e.Name()); {
		case e.Name() == JournalName:
			d.Clean = false
		case strings.HasSuffix(e.Name(), futureSuffix):
			d.Moving = append(d.Moving, e.Name())
		case isLog && e.IsDir() && name.Topic != kafkaMetadataTopic:
			d.Logs = append(d.Logs, &StoredLog{Name: name, path: filepath.Join(d.Path, e.Name())})
		}
	}

	kept, err := fsys.List(filepath.Join(d.Path, keptDirName))
	for _, e := range kept {
		d.Kept = append(d.Kept, e.Name())
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

func (l *StoredLog) has(file string) bool {
	_, found := slices.BinarySearch(l.files, file)
	return found
}

// content returns nothing for a file that cannot be read. For a range, that means all offsets.
func (l *StoredLog) content(fsys vfs.FS, file string) []byte {
	content, _ := vfs.ReadFile(fsys, filepath.Join(l.path, file))
	return content
}

func (l *StoredLog) read(fsys vfs.FS) error {
	entries, err := fsys.List(l.path)
	if err != nil {
		return err
	}
	for _, e := range entries {
		l.files = append(l.files, e.Name())
		if base, suffix, ok := parseFileName(e.Name()); ok && suffix == segment.LogSuffix {
			l.bases = append(l.bases, base)
		}
	}

	hasRange := func(file string) bool { return l.has(file) && !decodeRange(l.content(fsys, file)).IsEmpty() }
	if slices.ContainsFunc([]string{damagedName, filledHolesName, openGapsName, filledGapsName, unknownEpochName}, hasRange) {
		l.Damage = "its repair is unfinished"
	}
	l.HasLosses = l.has(lostName) || hasRange(sharedGapsName)
	if l.stopped != nil {
		l.readStopped(fsys)
		return nil
	}

	// A running node may not have written these files yet.
	l.TopicID, _ = parsePartitionMeta(l.content(fsys, partitionMetaName))
	l.epochs, _ = epoch.Parse(l.content(fsys, epochCheckpointName))
	return nil
}

// readStopped compares the files with the catalogue. Kafka would notice none of the differences.
func (l *StoredLog) readStopped(fsys vfs.FS) {
	k := l.stopped
	l.TopicID, l.start, l.epochs, l.bases = k.id, k.start, k.epochs, nil
	withAborts := k.end
	if l.has(txnIndexedName) {
		withAborts = decodeRange(l.content(fsys, txnIndexedName)).First
	}

	for _, s := range k.segs {
		l.bases = append(l.bases, s.Base)
		name := segment.FileName(s.Base, segment.LogSuffix)
		if info, err := fsys.Stat(filepath.Join(l.path, name)); err != nil || info.Size() != s.Size {
			l.Damage = name + " is missing, or has changed its size"
		}
		if name := segment.FileName(s.Base, segment.TxnSuffix); s.Size > 0 && s.Base >= withAborts && !l.has(name) {
			l.Damage = name + " is missing"
		}
	}
	snapshot := segment.FileName(k.end, segment.SnapshotSuffix)
	open := producer.NewTableOfTransactions()
	if k.end > k.start && readInPieces(fsys, filepath.Join(l.path, snapshot), open.LoadFrom) != nil {
		l.Damage = snapshot + " cannot be read"
	}
	l.HasOpenTransaction = open.Len() > 0
	if identityOf(l.content(fsys, partitionMetaName), k.id, l.Name.Partition).isForeign {
		l.Damage = "its folder belongs to another topic or partition"
	}
}

// Barriers is what a log has of the markers that only Gregor understands (batch.Barrier).
type Barriers struct {
	Found bool
	// EndTransaction tells that a transaction has no other end than a barrier.
	EndTransaction bool
}

// Barriers searches the places at which a barrier can matter, so that its time does not grow with the size of the log.
//
// An import ends in a new leader epoch, so the last barrier is among the markers at the beginning of an epoch. A barrier
// ends a transaction only where the records before it are deleted, which leaves the trimmed part of the first segment.
// A running node has not stored its newest epochs, so withActive adds the whole active segment.
func (l *StoredLog) Barriers(fsys vfs.FS, withActive bool) (b Barriers, _ error) {
	if len(l.bases) == 0 {
		return b, nil
	}
	search := func(from int64, goesOn func(batch.View) bool) error {
		return l.walk(fsys, from, func(v batch.View) bool {
			b.Found = b.Found || v.IsBarrier()
			return !b.Found && goesOn(v)
		})
	}

	for _, e := range l.epochs {
		if l.stopped == nil && e.Start >= l.bases[len(l.bases)-1] {
			break // The active segment has no index yet.
		}
		if err := search(e.Start, func(v batch.View) bool { return v.Attributes().Control() }); err != nil {
			return b, err
		}
	}
	if withActive {
		if err := search(l.bases[len(l.bases)-1], func(batch.View) bool { return true }); err != nil {
			return b, err
		}
	}

	// Kafka replays trimmed records only when it recovers their segment, which it does with the active one after each crash.
	first := l.segmentOf(l.start)
	isReplayed := l.stopped != nil && first == len(l.bases)-1
	if l.start <= l.bases[first] || (!b.Found && !isReplayed) {
		return b, nil
	}
	open := map[int64]bool{}
	err := l.walk(fsys, l.bases[first], func(v batch.View) bool {
		switch {
		case v.IsBarrier():
			b.Found, b.EndTransaction = true, b.EndTransaction || len(open) > 0
		case v.Attributes().Control():
			delete(open, v.ProducerID())
		case v.Attributes().Transactional():
			open[v.ProducerID()] = true
		}
		return v.NextOffset() <= l.start
	})
	return b, err
}

func (l *StoredLog) segmentOf(offset int64) int {
	after, _ := slices.BinarySearch(l.bases, offset+1)
	return max(after-1, 0)
}

var errEndOfSearch = errors.New("end of the search")

// walk passes the headers of the batches from an offset on to visit, until visit returns false.
func (l *StoredLog) walk(fsys vfs.FS, from int64, visit func(batch.View) bool) error {
	for _, base := range l.bases[l.segmentOf(from):] {
		err := l.walkSegment(fsys, base, from, func(header batch.View, _ io.Reader) bool { return visit(header) })
		if errors.Is(err, errEndOfSearch) {
			return nil
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// walkSegment is walk for one segment. It returns errEndOfSearch if visit has returned false.
func (l *StoredLog) walkSegment(fsys vfs.FS, base, from int64, visit func(header batch.View, whole io.Reader) bool) error {
	var position int64
	// Without an index, the search begins at the segment's start.
	indexPath := filepath.Join(l.path, segment.FileName(base, segment.IndexSuffix))
	_ = readInPieces(fsys, indexPath, func(file io.ReaderAt, size int64) error {
		if entry, found, _ := index.LookupFile(file, size, base, from); found && from > base {
			position = entry.Position
		}
		return nil
	})

	path := filepath.Join(l.path, segment.FileName(base, segment.LogSuffix))
	return readInPieces(fsys, path, func(file io.ReaderAt, size int64) error {
		end, reason, err := segment.Walk(file, position, size, base, false, func(at int64, v batch.View) error {
			if v.NextOffset() > from && !visit(v, io.NewSectionReader(file, at, int64(v.Size()))) {
				return errEndOfSearch
			}
			return nil
		})
		if err == nil && end != size && l.stopped != nil {
			return fmt.Errorf("%s or its index is damaged at position %d: %s", path, end, reason)
		}
		return err
	})
}
