// SPDX-License-Identifier: Apache-2.0

package file

import (
	"archive/zip"
	"bytes"
	"compress/bzip2"
	"errors"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
)

// content is an open file, decompressed if its name says so.
type content struct {
	file        *os.File
	info        os.FileInfo // when it was opened
	inode       uint64
	compression string    // the name's extension, or empty
	disk        *watchdog // nil: calls have no deadline
	hang        error     // of the current read; a decompressor may report it as something else
	failure     error     // of the last read that has failed

	stream   io.Reader // the decompressor
	window   []byte    // its latest output
	windowAt int64
	err      error // what ended it
}

func compressionOf(path string) string {
	if ext := filepath.Ext(path); ext == ".gz" || ext == ".zst" || ext == ".bz2" {
		return ext
	}
	return ""
}

func openContent(path string) (*content, error) {
	f, err := openShared(path)
	if err != nil {
		return nil, err
	}
	info, err := f.Stat()
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return &content{file: f, info: info, inode: inodeOf(info), compression: compressionOf(path)}, nil
}

// isDeadHandle reports whether an open file can never be read again. NFS says so of one that another machine has deleted
// or replaced, and SMB of one whose session has ended. The file's name may lead to a readable file.
func isDeadHandle(err error) bool {
	return errors.Is(err, syscall.ESTALE) || errors.Is(err, syscall.EBADF) || errors.Is(err, os.ErrClosed)
}

func (c *content) close() { c.disk.close(c.file) }

func (c *content) stat() (os.FileInfo, error) { return watch(c.disk, c.file.Name(), c.file.Stat, nil) }

// ReadAt reads the file as it is stored.
func (c *content) ReadAt(buf []byte, offset int64) (int, error) {
	n, err := c.disk.readAt(c.file, buf, offset)
	if isHung(err) {
		c.hang = err
	}
	if err != nil && !errors.Is(err, io.EOF) {
		c.failure = err
	}
	return n, err
}

// isFailure reports whether a read has failed. Other errors only mean that a compressed file is incomplete or damaged.
func (c *content) isFailure(err error) bool {
	return (err != nil && c.compression == "") || isHung(err)
}

// read returns the part of buf that it filled from offset. The end of the file is no error.
func (c *content) read(buf []byte, offset int64) ([]byte, error) {
	readAt := c.ReadAt
	if c.compression != "" {
		readAt = c.decompressAt
	}
	c.hang = nil
	n, err := readAt(buf, offset)
	if c.hang != nil {
		c.rewind()
		return nil, c.hang
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return buf[:n], err
}

// decompressAt is fast as long as offsets do not decrease.
func (c *content) decompressAt(buf []byte, offset int64) (int, error) {
	if c.stream == nil || offset < c.windowAt {
		c.rewind()
		c.stream, c.err = c.decompressor()
	}
	for {
		skip := min(offset-c.windowAt, int64(len(c.window)))
		c.window = slices.Delete(c.window, 0, int(skip))
		c.windowAt += skip
		if len(c.window) >= len(buf) && c.windowAt == offset {
			return copy(buf, c.window), nil
		}
		if c.err != nil {
			return copy(buf, c.window), c.err
		}
		c.window = slices.Grow(c.window, 32<<10)
		var n int
		n, c.err = c.stream.Read(c.window[len(c.window):cap(c.window)])
		c.window = c.window[:len(c.window)+n]
	}
}

// rewind frees the decompressor.
func (c *content) rewind() {
	c.stream = nil
	c.window = nil
	c.windowAt = 0
	c.err = nil
}

func (c *content) decompressor() (io.Reader, error) {
	r := io.NewSectionReader(c, 0, math.MaxInt64)
	switch c.compression {
	case ".gz":
		return gzip.NewReader(r)
	case ".zip":
		return c.unzip()
	case ".zst":
		return zstd.NewReader(r, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(128<<20))
	}
	return bzip2.NewReader(r), nil
}

func (c *content) unzip() (io.Reader, error) {
	info, err := c.stat()
	if err != nil {
		return nil, err
	}
	archive, err := zip.NewReader(c, info.Size())
	if err != nil {
		return nil, err
	}
	if len(archive.File) != 1 {
		return nil, errors.New("a ZIP archive must contain exactly one file")
	}
	return archive.File[0].Open()
}

// head is the beginning of a file's text. Zeros precede the text if the file was truncated
// under a writer that does not append.
type head struct {
	start int64
	text  []byte
}

func (h head) beginsWith(other head) bool {
	return h.start == other.start && bytes.HasPrefix(h.text, other.text)
}

// stillBeginsWith checks the complete head of a plain file without allocating. If it fails, readHead decides.
func (c *content) stillBeginsWith(h head) bool {
	var text [headBytes]byte
	_, err := c.ReadAt(text[:], 0)
	return err == nil && h.start == 0 && bytes.Equal(text[:], h.text)
}

func (c *content) readHead() (head, error) {
	var start int64
	if c.compression == "" {
		start, _ = watch(c.disk, c.file.Name(), func() (int64, error) { return skipHole(c.file), nil }, nil) // The read fails too.
	}
	for buf := make([]byte, headBytes); ; {
		text, err := c.read(buf, start)
		zeros := len(text) - len(bytes.TrimLeft(text, "\x00"))
		if zeros == 0 || (start == 0 && zeros < 4) { // UTF-16 may begin with a zero
			return head{start, text}, err
		}
		start += int64(zeros)
	}
}
