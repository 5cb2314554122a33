// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"path/filepath"
	"slices"

	"gregor/internal/base/memory"
	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage/epoch"
	"gregor/internal/broker/storage/producer"
	"gregor/internal/broker/storage/segment"
	"gregor/internal/protocol/fields"
)

// The catalogue holds everything that a clean stop knows of each log, in one file, so that a start
// reads one file instead of all log directories. It is valid only if .kafka_cleanshutdown has its
// nonce, and that file is removed before anything changes; so a catalogue never describes an
// outdated state, even if another program opened the directory since. Big-endian:
//
//	0           8          24        28
//	+-----------+----------+---------+------------- - - -+---------+
//	| GREGOR C1 | nonce    | count   | count logs        | crc32c  |
//	| (8 bytes) | 16 bytes | (u32)   |                   | of all  |
//	+-----------+----------+---------+------------- - - -+---------+
//
//	a log: topic (u16 length, bytes) · partition i32 · topic id 16 bytes ·
//	start, end, high watermark, first unstable offset: i64 each ·
//	epochs: u32 count, each i32 epoch, i64 start ·
//	segments: u32 count, each i64 base, size, next, largest timestamp, its offset ·
//	producers: u32 length, bytes of producer.Table.AppendFull
const (
	catalogueName  = "gregor-catalogue"
	catalogueMagic = "GREGORC1"
)

// cataloguedLog is a log as the catalogue describes it.
type cataloguedLog struct {
	id                       [16]byte
	start, end, hw, unstable int64
	epochs                   []epoch.Entry
	segs                     []segment.Known
	producers                []byte
}

func (k *cataloguedLog) size() (n int64) {
	for _, s := range k.segs {
		n += s.Size
	}
	return n
}

func encodeCatalogue(nonce [16]byte, names []Name, logs map[Name]*cataloguedLog) []byte {
	const header, perLog, perEpoch, perSegment = 32, 66, 12, 40
	size := header
	for n, k := range logs {
		size += perLog + len(n.Topic) + perEpoch*len(k.epochs) + perSegment*len(k.segs) + len(k.producers)
	}
	b := append(make([]byte, 0, size), catalogueMagic...)
	b = append(b, nonce[:]...)
	b = binary.BigEndian.AppendUint32(b, uint32(len(names)))
	i64 := func(v int64) { b = binary.BigEndian.AppendUint64(b, uint64(v)) }
	u32 := func(v int) { b = binary.BigEndian.AppendUint32(b, uint32(v)) }
	for _, n := range names {
		k := logs[n]
		b = binary.BigEndian.AppendUint16(b, uint16(len(n.Topic)))
		b = append(b, n.Topic...)
		u32(int(n.Partition))
		b = append(b, k.id[:]...)
		i64(k.start)
		i64(k.end)
		i64(k.hw)
		i64(k.unstable)
		u32(len(k.epochs))
		for _, e := range k.epochs {
			u32(int(e.Epoch))
			i64(e.Start)
		}
		u32(len(k.segs))
		for _, s := range k.segs {
			i64(s.Base)
			i64(s.Size)
			i64(s.Next)
			i64(s.MaxTimestamp)
			i64(s.MaxOffset)
		}
		u32(len(k.producers))
		b = append(b, k.producers...)
	}
	return binary.BigEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

func parseCatalogue(b []byte) (nonce [16]byte, logs map[Name]*cataloguedLog, err error) {
	if len(b) < 32 || string(b[:8]) != catalogueMagic {
		return nonce, nil, errors.New("catalogue: unknown format")
	}
	body := b[:len(b)-4]
	if got, want := crc32.Checksum(body, castagnoli), binary.BigEndian.Uint32(b[len(b)-4:]); got != want {
		return nonce, nil, fmt.Errorf("catalogue: checksum %08x, not %08x", got, want)
	}
	copy(nonce[:], b[8:])
	r := &fields.Reader{B: body[24:]}
	list := func(size int) int { return r.Elements(uint64(r.Uint32()), size) }
	n := list(66)
	logs = make(map[Name]*cataloguedLog, n)
	for range n {
		k := &cataloguedLog{}
		name := Name{Topic: string(r.Take(int(r.Uint16()))), Partition: r.Int32()}
		k.id = r.UUID()
		k.start = r.Int64()
		k.end = r.Int64()
		k.hw = r.Int64()
		k.unstable = r.Int64()
		k.epochs = make([]epoch.Entry, list(12))
		for i := range k.epochs {
			k.epochs[i] = epoch.Entry{Epoch: r.Int32(), Start: r.Int64()}
		}
		k.segs = make([]segment.Known, list(40))
		for i := range k.segs {
			k.segs[i] = segment.Known{Base: r.Int64(), Size: r.Int64(), Next: r.Int64(), MaxTimestamp: r.Int64(), MaxOffset: r.Int64()}
		}
		k.producers = slices.Clone(r.Take(list(1))) // Otherwise one log that is not opened would keep the whole file in memory.
		if r.Bad || len(k.segs) == 0 {
			return nonce, nil, errors.New("catalogue: incomplete")
		}
		logs[name] = k
	}
	if len(r.B) > 0 {
		return nonce, nil, errors.New("catalogue: too long")
	}
	return nonce, logs, nil
}

// readCatalogue returns the catalogue that belongs to this marker; nil if there is none, or if it
// is damaged.
func (d *Dir) readCatalogue(m cleanMarker) map[Name]*cataloguedLog {
	if m.Catalogue == "" {
		return nil
	}
	path := filepath.Join(d.path, catalogueName)
	b, err := vfs.ReadFile(d.fs, path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	var nonce [16]byte
	var logs map[Name]*cataloguedLog
	if err == nil {
		nonce, logs, err = parseCatalogue(b)
	}
	if err == nil && hex.EncodeToString(nonce[:]) != m.Catalogue {
		return nil // it belongs to another stop
	}
	if err != nil {
		d.cfg.Events.rebuilt(path, err.Error())
		return nil
	}
	return logs
}

// restoreFromCatalogue sets the state of a log from the catalogue, without reading a file.
func (l *Log) restoreFromCatalogue(k *cataloguedLog) {
	l.catalogueEntry = k
	l.start.Store(k.start)
	l.end.Store(k.end)
	l.flushed.Store(k.end)
	l.hw.Store(k.hw)
	l.unstable.Store(k.unstable)
	l.size.Store(k.size())
	l.epochs = epoch.New(k.epochs)
}

// openCatalogued opens the segments that the catalogue lists; ok is false if the active segment's
// file differs from it.
func (l *Log) openCatalogued() (ok bool, err error) {
	k := l.catalogueEntry
	loaded := producer.BytesOfEncoded(int64(len(k.producers))) - int64(len(k.producers))
	if err := l.admitWhileOpening(memory.Producers, BytesPerSegment*int64(len(k.segs))+loaded); err != nil {
		return false, err
	}

	cfg := l.dir.segmentConfig(l, l.cfg.Load())
	segs := make([]*segment.Segment, len(k.segs))
	for i, s := range k.segs {
		segs[i] = segment.Open(cfg, l.path, s)
	}
	active := segs[len(segs)-1]
	fi, err := l.dir.fs.Stat(active.Path(segment.LogSuffix))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false, err
	}
	if err != nil || fi.Size() != k.segs[len(segs)-1].Size {
		return false, nil
	}
	if err := l.activate(active, segs); err != nil {
		return false, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if rest, err := l.producers.LoadFull(k.producers); err != nil || len(rest) > 0 {
		return false, nil
	}
	if pt, ok := l.dir.durablePoints.lookup(l.key()); ok && pt.back == 0 {
		l.epochsFile.content = epochsInFile{k.epochs, pt.epochs}
	}
	l.active = segs[len(segs)-1]
	l.segs.Store(&segs)
	l.sealedUpTo = l.active.Base()
	l.drawJitterLocked()
	l.catalogueEntry = nil
	l.producers.Committed(l.hw.Load())
	l.noteUnstableLocked()
	return true, nil
}

// catalogueEntryLocked returns the log's entry for the catalogue.
func (l *Log) catalogueEntryLocked() *cataloguedLog {
	k := &cataloguedLog{id: l.id, start: l.start.Load(), end: l.end.Load(), hw: l.hw.Load(),
		unstable: l.unstable.Load(), epochs: l.epochs.Entries(), producers: l.producers.AppendFull(nil)}
	for _, s := range *l.segs.Load() {
		size, next := s.End()
		latest := s.MaxTime()
		k.segs = append(k.segs, segment.Known{
			Base:         s.Base(),
			Size:         size,
			Next:         next,
			MaxTimestamp: latest.Timestamp,
			MaxOffset:    latest.Offset,
		})
	}
	return k
}

// catalogued returns what the catalogue says about the log, or nil once the log is opened.
func (l *Log) catalogued() *cataloguedLog {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.catalogueEntry
}
