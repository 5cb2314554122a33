// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	"gregor/internal/broker/storage/epoch"
	"gregor/internal/broker/storage/points"
	"gregor/internal/broker/storage/producer"
	"gregor/internal/broker/storage/segment"
)

// This file encodes a recovery checkpoint; docs/formats/recovery-checkpoint.md has the layout.
const (
	// recoveryCheckpointName looks like a file of a deleted segment on purpose. A program without checkpoints
	// does not discard one before it changes a log, but it removes such files when it
	// recovers the log. A start after a clean stop does not look for such files, so that stop removes them.
	recoveryCheckpointName  = "00000000000000000000.recovery-checkpoint" + segment.DeletedSuffix
	recoveryCheckpointMagic = "GREGORR1"
)

// checkpointState is the content of a recovery checkpoint, apart from the producers.
type checkpointState struct {
	key    points.Key
	start  int64 // This is the log start offset.
	epochs []epoch.Entry
	prefix *segment.Prefix
}

// write has only a piece of the producers in memory at a time.
func (s *checkpointState) write(to io.Writer, producers *producer.Frozen) error {
	b := append([]byte(recoveryCheckpointMagic), s.key.ID[:]...)
	b = binary.BigEndian.AppendUint32(b, uint32(s.key.Partition))
	b = binary.BigEndian.AppendUint64(b, uint64(s.start))
	b = binary.BigEndian.AppendUint32(b, uint32(len(s.epochs)))
	for _, e := range s.epochs {
		b = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint32(b, uint32(e.Epoch)), uint64(e.Start))
	}
	prefix := s.prefix.AppendTo(nil)
	b = append(binary.BigEndian.AppendUint32(b, uint32(len(prefix))), prefix...)

	w, sum := bufio.NewWriterSize(to, checkpointBuffer), crc32.New(castagnoli)
	body := io.MultiWriter(w, sum)
	_, _ = body.Write(b) // Flush returns the first error.
	if err := producers.WriteFull(body); err != nil {
		return err
	}
	_, _ = w.Write(sum.Sum(nil))
	return w.Flush()
}

// checkpointBuffer is the size of the buffer for writing a checkpoint or reading its producers.
const checkpointBuffer = 64 << 10

// parseCheckpoint verifies a file of that size. It returns the state, and the part of the file that has the producers.
func parseCheckpoint(file io.ReaderAt, size int64) (_ *checkpointState, producers *io.SectionReader, err error) {
	const header, perEpoch = 36, 12
	body := size - crc32.Size
	r := newCatalogueReader(file, 0, body)
	f := r.next(header)
	if r.err != nil || string(f.Take(len(recoveryCheckpointMagic))) != recoveryCheckpointMagic {
		return nil, nil, errors.New("the format is unknown")
	}
	if err := verifyTrailingChecksum(file, size); err != nil {
		return nil, nil, err
	}

	s := &checkpointState{key: points.Key{ID: f.UUID(), Partition: f.Int32()}, start: f.Int64()}
	f, epochs := r.list(perEpoch)
	for range epochs {
		s.epochs = append(s.epochs, epoch.Entry{Epoch: f.Int32(), Start: f.Int64()})
	}
	f, _ = r.list(1)
	if s.prefix, err = segment.ParsePrefix(f.B); err != nil {
		return nil, nil, err
	}
	return s, io.NewSectionReader(file, body-r.left, r.left), r.err
}

// verifyTrailingChecksum checks a file whose last four bytes are the CRC-32C of the others.
func verifyTrailingChecksum(file io.ReaderAt, size int64) error {
	sum, trailer := crc32.New(castagnoli), newCatalogueReader(file, size-crc32.Size, crc32.Size)
	if _, err := io.Copy(sum, io.NewSectionReader(file, 0, size-crc32.Size)); err != nil {
		return err
	}
	if got, want := sum.Sum32(), trailer.next(crc32.Size).Uint32(); got != want || trailer.err != nil {
		return fmt.Errorf("checksum %08x, not %08x", got, want)
	}
	return nil
}

func bufferedFromStart(part *io.SectionReader) io.Reader {
	return bufio.NewReaderSize(io.NewSectionReader(part, 0, part.Size()), int(min(part.Size(), checkpointBuffer)))
}
