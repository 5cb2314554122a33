// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"path/filepath"
	"slices"
	"sort"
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
// invalid batch. A dry run leaves that check to the takeover itself.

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
	// Futures are the targets of moves between log directories. They are not linked.
	Futures []KafkaFuture

	isDryRun bool
}

// KafkaFuture is a folder whose name ends with -future. Name and TopicID are zero if they are unknown.
type KafkaFuture struct {
	Path    string
	Name    Name
	TopicID [16]byte
}

// KafkaLog is the log of a partition in a KafkaDir.
type KafkaLog struct {
	Name Name
	// TopicID is zero if the log has none.
	TopicID    [16]byte
	Start, End int64
	// Bytes is the size of the valid batches, and CutBytes that of what follows them.
	Bytes, CutBytes int64
	// HasOldFormat tells that the log has messages of format 0 or 1, which recovery would take for damage.
	HasOldFormat bool
	// CopiedBytes is the size of the segments that OrderEpochs wants copied. In a dry run it is an upper bound.
	CopiedBytes int64

	// bases are the base offsets of the segments that begin below End.
	bases  []int64
	files  []string
	epochs kafkaEpochs
	// recoveryPoint is the offset below which segments, indexes and snapshots are complete.
	recoveryPoint                 int64
	highWatermark, compactedBelow int64
}

// Segments returns the number of segments that are linked.
func (l *KafkaLog) Segments() int { return len(l.bases) }

// KafkaReading says how a directory of Kafka is read.
type KafkaReading struct {
	// Properties are those of meta.properties, parsed by Java's rules.
	Properties map[string]string
	// DryRun limits the reads to a few batch headers for each segment and leader epoch, because Kafka
	// may be running. The result must not be linked.
	DryRun bool
}

// parseKafkasProperties refuses a cluster id that would change in Gregor's own meta.properties, which has no escapes.
func parseKafkasProperties(properties map[string]string) (metaProperties, error) {
	if id := properties["cluster.id"]; id != strings.TrimSpace(id) || strings.ContainsAny(id, "\r\n") {
		return metaProperties{}, fmt.Errorf("the cluster id %.100q has a line break, or spaces around it: use a cluster link", id)
	}

	var plain []byte
	for _, key := range []string{"version", "cluster.id", "broker.id", "node.id", "directory.id"} {
		if value, found := properties[key]; found {
			plain = fmt.Appendf(plain, "%s=%s\n", key, value)
		}
	}
	return parseMetaProperties(plain)
}

// ReadKafkaDir reads a directory. Before LinkInto, the caller judges Futures and HasOldFormat, and calls OrderEpochs.
func ReadKafkaDir(fsys vfs.FS, path string, r KafkaReading) (*KafkaDir, error) {
	m, err := parseKafkasProperties(r.Properties)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	k := &KafkaDir{Path: path, ClusterID: m.clusterID, NodeID: m.nodeID, DirectoryID: m.directoryID, isDryRun: r.DryRun}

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
			folder := filepath.Join(path, e.Name())
			moved, _ := parseFutureDir(e.Name())
			k.Futures = append(k.Futures, KafkaFuture{folder, moved, kafkasTopicID(fsys, folder)})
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
		err := l.read(fsys, k)
		l.HasOldFormat = errors.Is(err, errOldFormat)
		if err != nil && !l.HasOldFormat {
			return err
		}

		// A topic that is not compacted today may have been. Above these offsets, a gap is the work of a power cut.
		l.compactedBelow = min(l.End, max(l.recoveryPoint, offsets[cleanerCheckpointName][l.Name]))
		l.highWatermark = min(l.End, max(l.Start, offsets[highWatermarkName][l.Name]))
		return nil
	})
}

// kafkasTopicID returns zero for a log without an id. Opening the log replaces a file that a crash has left empty.
func kafkasTopicID(fsys vfs.FS, dir string) [16]byte {
	content, _ := vfs.ReadFile(fsys, filepath.Join(dir, partitionMetaName))
	id, _ := parsePartitionMeta(content)
	return id
}

// segment returns one of a log's segments, whose batches are compared with the log's list of leader epochs.
func (k *KafkaDir) segment(l *KafkaLog, base int64) kafkaSegment {
	path := filepath.Join(k.Path, l.Name.String(), segment.FileName(base, segment.LogSuffix))
	return kafkaSegment{path: path, base: base, isDryRun: k.isDryRun, visit: l.compareEpoch}
}

func (l *KafkaLog) read(fsys vfs.FS, k *KafkaDir) error {
	dir := filepath.Join(k.Path, l.Name.String())
	bases, err := l.list(fsys, dir)
	if err != nil {
		return err
	}
	l.TopicID, l.epochs = kafkasTopicID(fsys, dir), readKafkaEpochs(fsys, dir)

	firstChecked := len(bases) - 1
	for !k.Clean && firstChecked > 0 && bases[firstChecked] > l.recoveryPoint {
		firstChecked--
	}
	if len(bases) > 0 {
		l.Start, l.recoveryPoint = max(l.Start, bases[0]), bases[firstChecked]
	}
	for i, base := range bases {
		s := k.segment(l, base)
		if err := s.read(fsys, i >= firstChecked, k.Clean); err != nil {
			return err
		}
		l.add(s)
	}

	l.bases = slices.DeleteFunc(l.bases, func(base int64) bool { return base >= l.End })
	if l.End <= l.Start {
		l.End, l.Bytes, l.bases = l.Start, 0, nil
	}
	if k.Clean || l.bases == nil {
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
	isDryRun    bool
	// visit gets each batch header that is read, at least up to its magic byte.
	visit func(batch.View)
}

// read checks the first batch and, with findsEnd, as many others as it takes to find the end of the valid batches.
func (s *kafkaSegment) read(fsys vfs.FS, findsEnd, clean bool) error {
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
	if err := s.checkHeader(f, 0); err != nil || !findsEnd {
		return err
	}
	from := s.indexedPosition(fsys, math.MaxInt64)
	if s.isDryRun && !clean {
		end, _, err := s.walkHeaders(f, from, math.MaxInt64)
		if err != nil {
			return err
		}
		return s.checkHeader(f, end)
	}
	if clean && from > 0 {
		if _, err := s.walk(f, from); err != nil || s.valid == s.size {
			return err
		}
	}

	reason, err := s.walk(f, 0)
	if err != nil {
		return err
	}
	if err := s.checkHeader(f, s.valid); err != nil {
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
		s.visit(v)
		return nil
	})
	return reason, err
}

// dryRunHeaders is more than the number of batches between two entries of an index with the default interval.
const dryRunHeaders = 100

// walkHeaders visits the batches from a position on, up to the first one that begins at or above an offset. Its results
// are those of segment.Walk.
func (s *kafkaSegment) walkHeaders(f io.ReaderAt, from, upTo int64) (end int64, reason string, err error) {
	visited := 0
	return segment.Walk(f, from, s.size, s.base, false, func(_ int64, v batch.View) error {
		s.next = v.NextOffset()
		s.visit(v)
		visited++
		if v.BaseOffset() >= upTo || (s.isDryRun && visited == dryRunHeaders) {
			return segment.ErrStop
		}
		return nil
	})
}

// indexedPosition returns where a search for an offset can begin, which is 0 if the index has no usable entry. The index
// of a running or killed Kafka ends with zeros, and may have entries for batches beyond s.size.
func (s *kafkaSegment) indexedPosition(fsys vfs.FS, offset int64) (position int64) {
	path := strings.TrimSuffix(s.path, segment.LogSuffix) + segment.IndexSuffix
	_ = readInPieces(fsys, path, func(file io.ReaderAt, size int64) error {
		isBeyond := func(i int) bool {
			var entry [index.OffsetEntrySize]byte
			_, err := file.ReadAt(entry[:], int64(i*len(entry)))
			relative, at := int64(binary.BigEndian.Uint32(entry[:])), int64(binary.BigEndian.Uint32(entry[4:]))
			if err != nil || at == 0 || at >= s.size || s.base+relative > offset {
				return true
			}
			position = at
			return false
		}
		if last := int(size/index.OffsetEntrySize) - 1; last >= 0 && isBeyond(last) {
			_ = sort.Search(last, isBeyond) // The last entry that it accepts is the highest one.
		}
		return nil
	})
	return position
}

var errOldFormat = errors.New("messages of format 0 or 1")

// checkHeader returns errOldFormat if such a message begins at a position. It visits the first batch of the segment.
func (s *kafkaSegment) checkHeader(f io.ReaderAt, position int64) error {
	const smallestMessage = 14 + batch.LogOverhead
	header := make(batch.View, smallestMessage)
	if n, _ := f.ReadAt(header, position); n < len(header) {
		return nil
	}

	size := int64(header.Size())
	fits := size >= smallestMessage && size <= s.size-position && header.BaseOffset() >= s.next
	if fits && position == 0 && header.Magic() == 2 {
		s.visit(header)
	}

	hasChecksum := header.LeaderEpoch() != 0 // The old formats have their checksum in that place.
	if !fits || !hasChecksum || !slices.Contains([]int8{0, 1}, header.Magic()) {
		return nil
	}
	return errOldFormat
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
	l.TopicID = kafkasTopicID(fsys, dir)
	bases, err := l.list(fsys, dir)
	if err != nil || len(bases) == 0 {
		return err
	}

	s := kafkaSegment{base: bases[len(bases)-1], visit: func(batch.View) {}}
	s.path = filepath.Join(dir, segment.FileName(s.base, segment.LogSuffix))
	return readInPieces(fsys, s.path, func(file io.ReaderAt, size int64) error {
		s.size = size
		from := s.indexedPosition(fsys, math.MaxInt64)
		_, err := s.walk(file, from)
		if err == nil && from > 0 && s.valid == from {
			_, err = s.walk(file, 0)
		}
		l.End = s.next
		return err
	})
}
