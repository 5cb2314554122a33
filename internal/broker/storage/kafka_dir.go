// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"gregor/internal/base/vfs"
	"gregor/internal/base/wait"
	"gregor/internal/broker/storage/index"
	"gregor/internal/broker/storage/segment"
	"gregor/internal/protocol/batch"
)

// This file reads a log directory of Apache Kafka, and finds the records that Kafka's own start would
// keep. It changes nothing. kafka_links.go makes a log directory of Gregor from the result.
//
// After a clean stop, only the first batch of each segment and the last batches of each log are read.
// Otherwise all segments from Kafka's recovery point on are checked, and a log ends before the first
// invalid batch.

const cleanerCheckpointName = "cleaner-offset-checkpoint"

// KafkaDir is a log directory that Kafka has written.
type KafkaDir struct {
	Path string
	// ClusterID is "" if meta.properties has none. DirectoryID is a new one if the file has none.
	ClusterID   string
	NodeID      int32
	DirectoryID [16]byte
	// Clean tells that Kafka has stopped cleanly.
	Clean bool
	Logs  []KafkaLog
}

// KafkaLog is the log of a partition in a KafkaDir.
type KafkaLog struct {
	Name Name
	// TopicID is zero if the log has none.
	TopicID    [16]byte
	Start, End int64
	// Bytes is the size of the valid batches, and CutBytes that of what follows them.
	Bytes, CutBytes int64

	// bases are the base offsets of the segments that begin below End.
	bases []int64
	files []string
	// recoveryPoint is the offset below which segments, indexes and snapshots are complete.
	recoveryPoint                 int64
	highWatermark, compactedBelow int64
}

// Segments returns the number of segments that are linked.
func (l *KafkaLog) Segments() int { return len(l.bases) }

// ReadKafkaDir reads a directory, and returns an error if Gregor cannot take one of its logs.
func ReadKafkaDir(fsys vfs.FS, path string) (*KafkaDir, error) {
	content, err := vfs.ReadFile(fsys, filepath.Join(path, metaPropertiesName))
	if err != nil {
		return nil, err
	}
	m, err := parseMetaProperties(content)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	k := &KafkaDir{Path: path, ClusterID: m.clusterID, NodeID: m.nodeID, DirectoryID: m.directoryID}

	entries, err := fsys.List(path)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		name, isLog := parseLogDir(e.Name())
		switch {
		case e.Name() == cleanShutdownName:
			k.Clean = true
		case strings.HasSuffix(e.Name(), futureSuffix):
			return nil, fmt.Errorf("%s is an unfinished move between log directories: let Kafka finish it", filepath.Join(path, e.Name()))
		case isLog && e.Type()&fs.ModeSymlink != 0:
			return nil, fmt.Errorf("%s is a symbolic link: move the partition into the log directory", filepath.Join(path, e.Name()))
		case isLog && e.IsDir() && name.Topic != kafkaMetadataTopic:
			k.Logs = append(k.Logs, KafkaLog{Name: name})
		}
	}
	return k, k.readLogs(fsys)
}

const kafkaMetadataTopic = "__cluster_metadata"

func (k *KafkaDir) readLogs(fsys vfs.FS) error {
	offsets := map[string]map[Name]int64{}
	for _, name := range []string{recoveryPointName, highWatermarkName, startOffsetName, cleanerCheckpointName} {
		content, err := vfs.ReadFile(fsys, filepath.Join(k.Path, name))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		offsets[name], _ = parseOffsets(content) // Kafka too goes on without a checkpoint that is damaged.
	}

	return wait.InParallel(len(k.Logs), syncsAtOnce, func(i int) error {
		l := &k.Logs[i]
		l.Start, l.recoveryPoint = offsets[startOffsetName][l.Name], offsets[recoveryPointName][l.Name]
		if err := l.read(fsys, filepath.Join(k.Path, l.Name.String()), k.Clean); err != nil {
			return err
		}

		// A topic that is not compacted today may have been. Above these offsets, a gap is the work of a power cut.
		l.compactedBelow = min(l.End, max(l.recoveryPoint, offsets[cleanerCheckpointName][l.Name]))
		l.highWatermark = min(l.End, max(l.Start, offsets[highWatermarkName][l.Name]))
		return nil
	})
}

func (l *KafkaLog) read(fsys vfs.FS, dir string, clean bool) error {
	bases, err := l.list(fsys, dir)
	if err != nil {
		return err
	}
	if content, err := vfs.ReadFile(fsys, filepath.Join(dir, partitionMetaName)); err == nil {
		l.TopicID, _ = parsePartitionMeta(content) // Opening the log replaces a file that a crash has left empty.
	}

	firstChecked := len(bases) - 1
	for !clean && firstChecked > 0 && bases[firstChecked] > l.recoveryPoint {
		firstChecked--
	}
	for i, base := range bases {
		s := kafkaSegment{path: filepath.Join(dir, segment.FileName(base, segment.LogSuffix)), base: base}
		if err := s.read(fsys, i >= firstChecked, clean); err != nil {
			return err
		}
		l.add(s)
	}

	if len(bases) > 0 {
		l.Start, l.recoveryPoint = max(l.Start, bases[0]), bases[firstChecked]
	}
	l.bases = slices.DeleteFunc(l.bases, func(base int64) bool { return base >= l.End })
	if l.End <= l.Start {
		l.End, l.Bytes, l.bases = l.Start, 0, nil
	}
	if clean || l.bases == nil {
		l.recoveryPoint = l.End
	}
	return nil
}

// list notes the names of the log's files, and returns the base offsets of its segments.
func (l *KafkaLog) list(fsys vfs.FS, dir string) (bases []int64, _ error) {
	entries, err := fsys.List(dir)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		l.files = append(l.files, e.Name())
		switch base, suffix, ok := parseFileName(e.Name()); {
		case ok && strings.HasSuffix(suffix, segment.SwapSuffix):
			return nil, fmt.Errorf("%s has segments that Kafka was replacing when it stopped: start Kafka, and stop it cleanly", dir)
		case ok && suffix == segment.LogSuffix:
			bases = append(bases, base)
		}
	}
	return bases, nil
}

// add extends the log by the next segment. As in Kafka, nothing counts after an invalid batch.
func (l *KafkaLog) add(s kafkaSegment) {
	if l.CutBytes > 0 {
		l.CutBytes += s.size
		return
	}
	l.End, l.Bytes, l.CutBytes = s.next, l.Bytes+s.valid, s.size-s.valid
	l.bases = append(l.bases, s.base)
}

// kafkaSegment is one segment file. next is known only if the segment was checked.
type kafkaSegment struct {
	path        string
	base, next  int64
	size, valid int64
}

func (s *kafkaSegment) read(fsys vfs.FS, checked, clean bool) error {
	// Linux lets a process link only files that it may write, so a check beforehand must try that too.
	f, err := fsys.OpenRW(s.path)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	if s.size, err = f.Size(); err != nil {
		return err
	}

	s.next, s.valid = s.base, s.size
	if err := s.refuseOldFormat(f, 0); err != nil || !checked {
		return err
	}
	if from := s.lastIndexedPosition(fsys); clean && from > 0 {
		if _, err := s.walk(f, from); err != nil || s.valid == s.size {
			return err
		}
	}

	reason, err := s.walk(f, 0)
	if err != nil {
		return err
	}
	if err := s.refuseOldFormat(f, s.valid); err != nil {
		return err
	}
	if clean && s.valid < s.size {
		return fmt.Errorf("%s is damaged at position %d, although Kafka has stopped cleanly: %s", s.path, s.valid, reason)
	}
	return nil
}

func (s *kafkaSegment) walk(f io.ReaderAt, from int64) (reason string, err error) {
	s.next = s.base
	s.valid, reason, err = segment.Walk(f, from, s.size, s.base, true, func(_ int64, v batch.View) error {
		s.next = v.NextOffset()
		return nil
	})
	return reason, err
}

// lastIndexedPosition returns 0 if the offset index has no usable entry.
func (s *kafkaSegment) lastIndexedPosition(fsys vfs.FS) (position int64) {
	path := strings.TrimSuffix(s.path, segment.LogSuffix) + segment.IndexSuffix
	_ = readInPieces(fsys, path, func(file io.ReaderAt, size int64) error {
		var entry [index.OffsetEntrySize]byte
		if _, err := file.ReadAt(entry[:], size-int64(len(entry))); err == nil {
			position = int64(binary.BigEndian.Uint32(entry[4:]))
		}
		return nil
	})
	if position >= s.size {
		return 0
	}
	return position
}

// refuseOldFormat returns an error if a message of format 0 or 1 begins at a position. Recovery would take it for damage.
func (s *kafkaSegment) refuseOldFormat(f io.ReaderAt, position int64) error {
	const smallestMessage = 14 + batch.LogOverhead
	header := make(batch.View, smallestMessage)
	if n, _ := f.ReadAt(header, position); n < len(header) {
		return nil
	}

	size := int64(header.Size())
	fits := size >= smallestMessage && size <= s.size-position && header.BaseOffset() >= s.next
	hasChecksum := header.LeaderEpoch() != 0 // The old formats have their checksum in that place.
	if !fits || !hasChecksum || !slices.Contains([]int8{0, 1}, header.Magic()) {
		return nil
	}
	return fmt.Errorf("%s has messages of format %d, which only a cluster link can convert", s.path, header.Magic())
}

// StoredEnds returns the topic id and the end of each log in a directory that is not in use, by the last segment alone.
func StoredEnds(fsys vfs.FS, dir string) ([]KafkaLog, error) {
	entries, err := fsys.List(dir)
	if err != nil {
		return nil, err
	}

	var logs []KafkaLog
	for _, e := range entries {
		name, isLog := parseLogDir(e.Name())
		if !isLog || !e.IsDir() || name.Topic == kafkaMetadataTopic {
			continue
		}
		l := KafkaLog{Name: name}
		if err := l.readEnd(fsys, filepath.Join(dir, e.Name())); err != nil {
			return nil, err
		}
		logs = append(logs, l)
	}
	return logs, nil
}

func (l *KafkaLog) readEnd(fsys vfs.FS, dir string) error {
	if content, err := vfs.ReadFile(fsys, filepath.Join(dir, partitionMetaName)); err == nil {
		l.TopicID, _ = parsePartitionMeta(content)
	}
	bases, err := l.list(fsys, dir)
	if err != nil || len(bases) == 0 {
		return err
	}

	s := kafkaSegment{base: bases[len(bases)-1]}
	s.path = filepath.Join(dir, segment.FileName(s.base, segment.LogSuffix))
	return readInPieces(fsys, s.path, func(file io.ReaderAt, size int64) error {
		s.size = size
		from := s.lastIndexedPosition(fsys)
		_, err := s.walk(file, from)
		if err == nil && from > 0 && s.valid == from {
			_, err = s.walk(file, 0)
		}
		l.End = s.next
		return err
	})
}
