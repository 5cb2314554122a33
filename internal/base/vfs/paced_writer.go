// SPDX-License-Identifier: Apache-2.0

package vfs

import (
	"io"
	"os"
	"time"
)

const (
	// pacedPieceBytes bounds what a commit waits for. A piece takes 8 ms on a volume of 125 MB/s.
	pacedPieceBytes = 1 << 20

	// TemporaryGrace is how long a temporary file stays in the page cache before its pieces are written, so that a short-lived
	// file never reaches the disk. It is below the 30 s after which Linux, by default, writes all of the file at once.
	TemporaryGrace = 10 * time.Second
)

// PacedWriter appends to a file whose disk a broker may use too, such as the output of a connector. It has the disk write
// each piece at once, and waits for that. Otherwise the bytes would gather in the page cache, and the broker's commits would
// wait behind all of them: a second for 125 MB on a cloud volume. One goroutine uses a PacedWriter.
type PacedWriter struct {
	file pacedFile
	// begins is the time from which pieces are written. It is zero if the writer writes no pieces.
	begins time.Time
	// unwritten counts the bytes before the file's position that no piece or sync has written.
	unwritten int64
	// failure is the error of a piece, until Sync has returned it.
	failure error
}

type pacedFile interface {
	io.WriteSeeker
	Sync() error
	WriteRange(off, n int64) error
}

// NewPacedWriter returns a writer that begins to write pieces when the time grace has passed. Pieces are only for regular files
// on ext4, XFS and Btrfs. Other files, such as pipes or those on a network file system, are written as usual.
func NewPacedWriter(f *os.File, grace time.Duration) *PacedWriter {
	w := &PacedWriter{file: retriedFile{f}}
	if info, err := f.Stat(); err == nil && info.Mode().IsRegular() && isOnLocalDisk(f) {
		w.begins = time.Now().Add(grace)
	}
	return w
}

// Write writes b with one call, so the lines of several writers do not mix. It also returns the error of a piece.
func (w *PacedWriter) Write(b []byte) (int, error) {
	n, err := w.file.Write(b)
	w.unwritten += int64(n)
	if err != nil || w.unwritten < pacedPieceBytes || w.begins.IsZero() || time.Now().Before(w.begins) {
		return n, err
	}

	// If others append to the file too, this range has some of their bytes. That does no harm, and Sync covers the rest.
	end, err := w.file.Seek(0, io.SeekCurrent)
	for ; err == nil && w.unwritten >= pacedPieceBytes; w.unwritten -= pacedPieceBytes {
		err = w.file.WriteRange(max(end-w.unwritten, 0), pacedPieceBytes)
	}
	if err != nil {
		w.failure = err
	}
	return n, err
}

// Sync makes the file durable. It fails if a piece has failed since the last Sync, because the system reports a failed
// write-back only once.
func (w *PacedWriter) Sync() error {
	failure := w.failure
	w.failure, w.unwritten = nil, 0
	if err := w.file.Sync(); err != nil {
		return err
	}
	return failure
}

// retriedFile differs from osFile in that it may be synced again after a failure. A connector then writes its records again.
type retriedFile struct{ *os.File }

func (f retriedFile) WriteRange(off, n int64) error {
	return (&osFile{File: f.File}).control(opWriteBack, func(fd uintptr) error { return writeRange(fd, off, n) })
}
