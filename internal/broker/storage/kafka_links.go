// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"path/filepath"
	"slices"

	"gregor/internal/base/vfs"
	"gregor/internal/base/wait"
	"gregor/internal/broker/storage/epoch"
	"gregor/internal/broker/storage/missing"
	"gregor/internal/broker/storage/points"
	"gregor/internal/broker/storage/producer"
	"gregor/internal/broker/storage/segment"
)

// LinkInto fills an empty directory with a log directory that has the records of k, and syncs
// everything, including the records that Kafka has never flushed. The caller holds the lock of k.Path.
//
// The segments are hard links, so the result must be opened through vfs.CopyOnWrite. Each log ends
// with a new, empty segment, so that appends copy nothing. After an unclean stop of Kafka, the result
// looks like one after a power cut of Gregor in which all valid batches were durable. The usual recovery
// then rebuilds the indexes and the producers.
func (k *KafkaDir) LinkInto(fsys vfs.FS, to string) error {
	err := wait.InParallel(len(k.Logs), syncsAtOnce, func(i int) error {
		name := k.Logs[i].Name.String()
		return k.Logs[i].link(fsys, filepath.Join(k.Path, name), filepath.Join(to, name))
	})
	if err != nil {
		return err
	}
	if err := k.writeDirFiles(fsys, to); err != nil {
		return err
	}
	if err := k.writeDurablePoints(fsys, to); err != nil {
		return err
	}

	if err := fsys.SyncFS(k.Path); !errors.Is(err, vfs.ErrUnsupported) {
		return err
	}
	err = wait.InParallel(len(k.Logs), syncsAtOnce, func(i int) error {
		return syncFolder(fsys, filepath.Join(to, k.Logs[i].Name.String()))
	})
	if err != nil {
		return err
	}
	return syncFolder(fsys, to)
}

func (l *KafkaLog) link(fsys vfs.FS, from, to string) error {
	if err := fsys.MkdirAll(to); err != nil {
		return err
	}
	for _, name := range l.files {
		var err error
		switch l.treatmentOf(name) {
		case linkedFile:
			err = fsys.Link(filepath.Join(from, name), filepath.Join(to, name))
		case correctedFile:
			err = l.epochs.copyCorrected(fsys, filepath.Join(from, name), filepath.Join(to, name))
		case copiedFile:
			err = readInPieces(fsys, filepath.Join(from, name), func(file io.ReaderAt, size int64) error {
				return createFrom(fsys, filepath.Join(to, name), io.NewSectionReader(file, 0, size))
			})
		}
		if err != nil {
			return err
		}
	}

	for _, suffix := range []string{segment.LogSuffix, segment.IndexSuffix, segment.TimeSuffix} {
		if err := createWith(fsys, filepath.Join(to, segment.FileName(l.End, suffix)), nil); err != nil {
			return err
		}
	}
	if l.epochs.isWrong {
		if err := createWith(fsys, filepath.Join(to, epochCheckpointName), epoch.Encode(l.epochs.list.Entries())); err != nil {
			return err
		}
	}
	if len(l.bases) > 0 {
		if err := createWith(fsys, filepath.Join(to, takenOverName), encodeRange(missing.Between(0, l.End))); err != nil {
			return err
		}
	}
	if l.compactedBelow == 0 {
		return nil
	}
	return createWith(fsys, filepath.Join(to, compactedName), encodeRange(missing.Between(0, l.compactedBelow)))
}

// fileTreatment is what the new log does with one of Kafka's files.
type fileTreatment int

const (
	skippedFile fileTreatment = iota
	linkedFile
	copiedFile
	correctedFile
)

func (l *KafkaLog) treatmentOf(name string) fileTreatment {
	if name == partitionMetaName || (name == epochCheckpointName && !l.epochs.isWrong) {
		return copiedFile
	}
	base, suffix, ok := parseFileName(name)
	at, isSegment := slices.BinarySearch(l.bases, base)
	isIndex := slices.Contains([]string{segment.IndexSuffix, segment.TimeSuffix, segment.TxnSuffix}, suffix)

	switch {
	case ok && suffix == segment.SnapshotSuffix && base <= l.recoveryPoint:
		return linkedFile
	case !isSegment:
		return skippedFile
	case suffix == segment.LogSuffix && l.epochs.corrected[base]:
		return correctedFile
	case suffix == segment.LogSuffix:
		return linkedFile
	case !isIndex || base >= l.recoveryPoint:
		return skippedFile // A killed Kafka leaves incomplete indexes of 10 MiB.
	case at == len(l.bases)-1:
		return copiedFile // A Kafka that is started by mistake enlarges these files before it fails.
	}
	return linkedFile
}

func (k *KafkaDir) writeDirFiles(fsys vfs.FS, to string) error {
	checkpoint := func(offset func(*KafkaLog) int64) []byte {
		return appendOffsets(nil, func(yield func(Name, int64) bool) {
			for i := range k.Logs {
				if !yield(k.Logs[i].Name, offset(&k.Logs[i])) {
					return
				}
			}
		})
	}
	files := map[string][]byte{
		metaPropertiesName: metaProperties{clusterID: k.ClusterID, nodeID: k.NodeID, directoryID: k.DirectoryID}.encode(),
		recoveryPointName:  checkpoint(func(l *KafkaLog) int64 { return l.recoveryPoint }),
		highWatermarkName:  checkpoint(func(l *KafkaLog) int64 { return l.highWatermark }),
		startOffsetName:    checkpoint(func(l *KafkaLog) int64 { return l.Start }),
	}
	if cleaned, err := vfs.ReadFile(fsys, filepath.Join(k.Path, cleanerCheckpointName)); err == nil { // It only saves work.
		files[cleanerCheckpointName] = cleaned
	}
	if k.Clean {
		marker, err := json.Marshal(cleanMarker{BrokerEpoch: -1, ByKafka: true})
		if err != nil {
			return err
		}
		files[cleanShutdownName] = marker
	}

	for name, content := range files {
		if err := createWith(fsys, filepath.Join(to, name), content); err != nil {
			return err
		}
	}
	return nil
}

// writeDurablePoints keeps recovery from taking a gap between two segments for the end of the log. Kafka
// may have compacted segments since it has written its recovery point.
func (k *KafkaDir) writeDurablePoints(fsys vfs.FS, to string) error {
	file, _, err := points.Open(fsys, to)
	if err != nil {
		return err
	}
	for _, l := range k.Logs {
		if l.TopicID != ([16]byte{}) {
			key := points.Key{ID: l.TopicID, Partition: l.Name.Partition}
			file.Put(key, points.Point{Durable: l.End, Start: l.Start, HighWatermark: l.highWatermark})
		}
	}
	err = file.Write()
	return cmp.Or(err, file.Close())
}

func createWith(fsys vfs.FS, path string, content []byte) error {
	f, err := fsys.Create(path)
	if err != nil {
		return err
	}
	if len(content) > 0 {
		_, err = f.WriteAt(content, 0)
	}
	return cmp.Or(err, f.Close())
}

func createFrom(fsys vfs.FS, path string, content io.Reader) error {
	f, err := fsys.Create(path)
	if err != nil {
		return err
	}
	_, err = io.Copy(io.NewOffsetWriter(f, 0), content)
	return cmp.Or(err, f.Close())
}

// syncFolder syncs the files of a folder, and then their names.
func syncFolder(fsys vfs.FS, dir string) error {
	entries, err := fsys.List(dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if e.IsDir() {
			continue
		}
		f, err := fsys.Open(filepath.Join(dir, e.Name()))
		if err != nil {
			return err
		}
		err = f.Sync()
		if err = cmp.Or(err, f.Close()); err != nil {
			return err
		}
	}
	return fsys.SyncDir(dir)
}

// replayedAfterCleanStop returns the segments whose batch headers are read for the state of the producers. After a
// clean stop of Kafka, its snapshot at the end of the log is enough, as it is for Kafka's own start. Otherwise the
// takeover would read a whole segment of each log.
func (l *Log) replayedAfterCleanStop(segs []*segment.Segment, end int64) []*segment.Segment {
	isUnchanged := l.dir.lastStop.byKafka && segs[len(segs)-1].Base() == end
	if isUnchanged && readInPieces(l.dir.fs, l.snapshotPath(end), producer.CheckSnapshotFile) == nil {
		return segs[len(segs)-1:]
	}
	return segs
}
