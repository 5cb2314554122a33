// SPDX-License-Identifier: Apache-2.0

package vfs

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// pieceRecorder is a file that notes where its pieces begin.
type pieceRecorder struct {
	size    int64
	pieces  []int64
	failure error // The next piece returns it.
}

func (f *pieceRecorder) Write(b []byte) (int, error) {
	f.size += int64(len(b))
	return len(b), nil
}

func (f *pieceRecorder) Seek(int64, int) (int64, error) { return f.size, nil }
func (f *pieceRecorder) Sync() error                    { return nil }

func (f *pieceRecorder) WriteRange(off, _ int64) (err error) {
	f.pieces = append(f.pieces, off)
	err, f.failure = f.failure, nil
	return err
}

func TestPacedWriterLeavesLessThanAPieceAfterItsGrace(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const earlier, piece = 1000, pacedPieceBytes
		f := &pieceRecorder{size: earlier}
		w := &PacedWriter{file: f, begins: time.Now().Add(TemporaryGrace)}
		expectAfter := func(bytes int, want ...int64) {
			t.Helper()
			f.pieces = nil
			if _, err := w.Write(make([]byte, bytes)); err != nil || !slices.Equal(f.pieces, want) {
				t.Errorf("after %d more bytes: pieces at %v (%v), want %v", bytes, f.pieces, err, want)
			}
		}

		expectAfter(2 * piece)
		time.Sleep(TemporaryGrace)
		expectAfter(piece/2, earlier, earlier+piece)
		expectAfter(piece/2 - 1)
		expectAfter(1, earlier+2*piece)
	})
}

func TestPacedWriterRepeatsAFailedPieceAtTheNextSync(t *testing.T) {
	t.Parallel()
	broken := errors.New("the disk is broken")
	w := &PacedWriter{file: &pieceRecorder{failure: broken}, begins: time.Now()}
	_, first := w.Write(make([]byte, pacedPieceBytes))
	_, second := w.Write(make([]byte, pacedPieceBytes))
	if got, want := []error{first, second, w.Sync(), w.Sync()}, []error{broken, nil, broken, nil}; !slices.Equal(got, want) {
		t.Errorf("two writes and two syncs return %v, want %v", got, want)
	}
}

func TestPacedWriterWritesFilesAndPipes(t *testing.T) {
	t.Parallel()
	content := bytes.Repeat([]byte("a line\n"), pacedPieceBytes/2)
	write := func(f *os.File) {
		if _, err := NewPacedWriter(f, 0).Write(content); errors.Join(err, f.Close()) != nil {
			t.Errorf("write to %s: %v", f.Name(), err)
		}
	}

	file, err := os.OpenFile(filepath.Join(t.TempDir(), "out"), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	write(file)
	if got, err := os.ReadFile(file.Name()); err != nil || !bytes.Equal(got, content) {
		t.Errorf("the file has %d of %d bytes (%v)", len(got), len(content), err)
	}

	reader, writer, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	read := make(chan []byte)
	go func() {
		got, _ := io.ReadAll(reader)
		read <- got
	}()
	write(writer)
	if got := <-read; !bytes.Equal(got, content) {
		t.Errorf("the pipe has delivered %d of %d bytes", len(got), len(content))
	}
}
