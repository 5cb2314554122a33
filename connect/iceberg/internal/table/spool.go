// SPDX-License-Identifier: Apache-2.0

package table

import (
	"bufio"
	"bytes"
	"context"
	"io"
	"os"

	"gregor/connect/iceberg/internal/manifest"
	"gregor/internal/base/vfs"
)

// spool holds the rows of a batch until its commit, or a new file until it is uploaded.
type spool struct {
	// file and buffer are nil if the content is in memory.
	file   *os.File
	buffer *bufio.Writer
	memory bytes.Buffer
	size   int64
}

func newSpool(dir string) (*spool, error) {
	if dir == "" {
		return &spool{}, nil
	}

	f, err := os.CreateTemp(dir, "iceberg-")
	if err != nil {
		return nil, err
	}
	return &spool{file: f, buffer: bufio.NewWriterSize(vfs.NewPacedWriter(f, vfs.TemporaryGrace), 64<<10)}, nil
}

func (s *spool) Write(b []byte) (int, error) {
	s.size += int64(len(b))
	if s.file == nil {
		return s.memory.Write(b)
	}
	return s.buffer.Write(b)
}

// end makes all that was written readable.
func (s *spool) end() error {
	if s.file == nil {
		return nil
	}
	return s.buffer.Flush()
}

func (s *spool) content() *io.SectionReader {
	if s.file == nil {
		return io.NewSectionReader(bytes.NewReader(s.memory.Bytes()), 0, s.size)
	}
	return io.NewSectionReader(s.file, 0, s.size)
}

func (s *spool) remove() {
	if s.file != nil {
		_ = s.file.Close()
		_ = os.Remove(s.file.Name()) // The directory is removed with its task.
	}
}

// newFile is an uploaded file for a snapshot to add.
type newFile struct {
	specID int32
	manifest.DataFile
}

func (p partition) describe(f manifest.DataFile, location string, size int64) newFile {
	f.Path, f.Size = location, size
	if p.hasValue {
		f.Partition.Value = &p.value
	}
	return newFile{p.specID, f}
}

// fileWriter writes a whole file, and describes it.
type fileWriter func(io.Writer) (manifest.DataFile, error)

// store uploads the file that write produces.
func (w *Writer) store(ctx context.Context, p partition, extension string, write fileWriter) (newFile, error) {
	name := w.newName(dataDir, extension)
	s, err := newSpool(w.options.SpoolDir)
	if err != nil {
		return newFile{}, err
	}
	defer s.remove()

	f, err := write(s)
	if err != nil {
		return newFile{}, err
	}
	if err := s.end(); err != nil {
		return newFile{}, err
	}

	location, err := w.putDataFile(ctx, name, s)
	return p.describe(f, location, s.size), err
}
