// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"errors"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"gregor/internal/base/vfs"
	"gregor/internal/base/wait"
	"gregor/internal/broker/storage/epoch"
	"gregor/internal/broker/storage/keyindex"
	"gregor/internal/broker/storage/points"
	"gregor/internal/broker/storage/segment"
)

// Sharing says whether Kafka's directory may share files with Gregor's.
type Sharing bool

// The values of Sharing.
const (
	LinkSegments Sharing = false
	CopySegments Sharing = true
)

// maxCopiedIndex bounds the time that one closed segment takes. Kafka rewrites the indexes of such a segment only if it
// recovers the segment, so larger ones are linked like the segment itself.
const maxCopiedIndex = 64 << 10

// ExportInto gives a directory the logs and the checkpoints of a cleanly stopped Kafka, and syncs all files that are directly in it.
// d must be clean, and the caller holds its lock.
//
// Kafka appends to and truncates files in place. So a segment is linked only if it is closed, and ends below the high watermark.
func (d *StoredDir) ExportInto(fsys vfs.FS, to string, sharing Sharing) error {
	err := wait.InParallel(len(d.Logs), syncsAtOnce, func(i int) error {
		folder := filepath.Join(to, d.Logs[i].Name.String())
		if err := d.Logs[i].export(fsys, folder, sharing); err != nil {
			return err
		}
		return syncFolder(fsys, folder)
	})
	if err != nil {
		return err
	}

	cleaned := d.readOffsets(fsys, cleanerCheckpointName)
	for name, offsetOf := range map[string]func(*StoredLog) int64{
		recoveryPointName: (*StoredLog).End,
		highWatermarkName: func(l *StoredLog) int64 { return l.stopped.hw },
		startOffsetName:   func(l *StoredLog) int64 { return l.start },
		cleanerCheckpointName: func(l *StoredLog) int64 {
			if l.has(recompactName) {
				return l.start
			}
			return max(l.start, cleaned[l.Name])
		},
	} {
		content := appendOffsets(nil, func(yield func(Name, int64) bool) {
			for _, l := range d.Logs {
				if !yield(l.Name, offsetOf(l)) {
					return
				}
			}
		})
		if err := createWith(fsys, filepath.Join(to, name), content); err != nil {
			return err
		}
	}

	if err := createWith(fsys, filepath.Join(to, cleanShutdownName), []byte(exportMarker)); err != nil {
		return err
	}
	return syncFolder(fsys, to)
}

// exportMarker is a marker of a clean stop. Kafka removes it when it opens the logs.
const exportMarker = `{"version":0,"brokerEpoch":-1}`

// IsUnopenedExport tells whether no registered broker has opened a result of ExportInto.
func IsUnopenedExport(fsys vfs.FS, dir string) bool {
	marker, _ := vfs.ReadFile(fsys, filepath.Join(dir, cleanShutdownName))
	return string(marker) == exportMarker
}

var kafkasSuffixes = []string{segment.LogSuffix, segment.IndexSuffix, segment.TimeSuffix, segment.TxnSuffix, segment.SnapshotSuffix}

func (l *StoredLog) export(fsys vfs.FS, to string, sharing Sharing) error {
	if err := fsys.MkdirAll(to); err != nil {
		return err
	}
	for _, name := range l.files {
		base, suffix, ok := parseFileName(name)
		at, isOfSegment := slices.BinarySearch(l.bases, base)
		isLastSnapshot := suffix == segment.SnapshotSuffix && base == l.End()
		if !ok || !slices.Contains(kafkasSuffixes, suffix) || (!isOfSegment && !isLastSnapshot) {
			continue
		}

		mayLink := sharing == LinkSegments && at+1 < len(l.bases) && l.bases[at+1] <= l.stopped.hw
		from := filepath.Join(l.path, name)
		err := readInPieces(fsys, from, func(file io.ReaderAt, size int64) error {
			if mayLink && (suffix == segment.LogSuffix || size > maxCopiedIndex) {
				return fsys.Link(from, filepath.Join(to, name))
			}
			return createFrom(fsys, filepath.Join(to, name), io.NewSectionReader(file, 0, size))
		})
		if err != nil {
			return err
		}
	}

	for _, s := range l.stopped.segs {
		if err := correctTimeIndex(fsys, to, s); err != nil {
			return err
		}
	}
	if err := createWith(fsys, filepath.Join(to, epochCheckpointName), epoch.Encode(l.epochs)); err != nil {
		return err
	}
	return createWith(fsys, filepath.Join(to, partitionMetaName), []byte(partitionMetaVersion+encodeID(l.TopicID)))
}

// ReplacedByExport returns the paths in a directory that are useless once Kafka has the named logs. They include no records
// that were set aside, and nothing that this package does not know.
func ReplacedByExport(fsys vfs.FS, dir string, logs []string) (paths []string, _ error) {
	for _, log := range logs {
		entries, err := fsys.List(filepath.Join(dir, log))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, err
		}

		var files []string
		for _, e := range entries {
			_, suffix, isNumbered := parseFileName(e.Name())
			isState := slices.Contains([]string{partitionMetaName, epochCheckpointName, keyindex.DirName}, e.Name())
			isNote := strings.HasPrefix(e.Name(), "gregor-") && !e.IsDir()
			if isState || isNote || (isNumbered && !strings.HasSuffix(suffix, setAsideSuffix)) {
				files = append(files, filepath.Join(dir, log, e.Name()))
			}
		}
		if len(files) == len(entries) {
			files = []string{filepath.Join(dir, log)}
		}
		paths = append(paths, files...)
	}

	own := []string{
		cleanShutdownName, recoveryPointName, highWatermarkName, startOffsetName, cleanerCheckpointName, catalogueName, reserveName,
		diskProbeName, points.FileName,
	}
	entries, err := fsys.List(dir)
	for _, e := range entries {
		if slices.Contains(own, e.Name()) || isDeletedLog(e.Name()) {
			paths = append(paths, filepath.Join(dir, e.Name()))
		}
	}
	return paths, err
}

// isDeletedLog recognises <topic>-<partition>.<32 hex>-delete.
func isDeletedLog(folder string) bool {
	const idLength = len(".") + 32
	name, isDeleted := strings.CutSuffix(folder, deleteSuffix)
	return isDeleted && len(filepath.Ext(name)) == idLength
}
