// SPDX-License-Identifier: Apache-2.0

package objects

import (
	"bufio"
	"io"
	"os"

	"gregor/internal/base/vfs"
)

const spoolBufferBytes = 32 << 10

// spool is a temporary file. It need not be durable: offsets are committed only for finished objects.
type spool struct {
	file   *os.File
	buffer *bufio.Writer
	size   int64
}

func newSpool(dir string) (*spool, error) {
	f, err := os.CreateTemp(dir, "spool")
	if err != nil {
		return nil, err
	}
	return &spool{file: f, buffer: bufio.NewWriterSize(vfs.NewPacedWriter(f, vfs.TemporaryGrace), spoolBufferBytes)}, nil
}

func (s *spool) Write(b []byte) (int, error) {
	s.size += int64(len(b))
	return s.buffer.Write(b)
}

func (s *spool) content() (*io.SectionReader, error) {
	return io.NewSectionReader(s.file, 0, s.size), s.buffer.Flush()
}

func (s *spool) remove() {
	_ = s.file.Close()
	_ = os.Remove(s.file.Name())
}
