// SPDX-License-Identifier: Apache-2.0

package nonblocking

import (
	"bytes"
	"errors"
	"io"
	"os"
	"testing"
)

func pipe(t *testing.T) (r, w *os.File) {
	t.Helper()
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = errors.Join(r.Close(), w.Close()) })
	return r, w
}

func TestAPipeIsReadToItsEnd(t *testing.T) {
	sent := bytes.Repeat([]byte("0123456789abcde"), 1<<16)
	r, w := pipe(t)
	in, written := Pipe(r, os.O_RDONLY), make(chan error, 1)
	go func() {
		_, err := w.Write(sent)
		written <- errors.Join(err, w.Close())
	}()
	got, err := io.ReadAll(in)
	if err := errors.Join(err, <-written); err != nil || !bytes.Equal(got, sent) {
		t.Errorf("%d bytes and %v, want the %d that were sent", len(got), err, len(sent))
	}

	if got, err := io.ReadAll(Pipe(r, os.O_RDONLY)); err != nil || len(got) > 0 {
		t.Errorf("a pipe whose writer had left gives %q and %v, want its end", got, err)
	}
}

func TestAWriteToAPipeWaitsForItsReader(t *testing.T) {
	sent := bytes.Repeat([]byte("0123456789abcde"), 1<<16)
	r, w := pipe(t)
	out, read := Pipe(w, os.O_WRONLY), make(chan error, 1)
	got := make([]byte, len(sent))
	go func() {
		_, err := io.ReadFull(r, got)
		read <- errors.Join(err, r.Close())
	}()
	_, err := out.Write(sent)
	if err := errors.Join(err, <-read); err != nil || !bytes.Equal(got, sent) {
		t.Errorf("the pipe gives %v or other bytes, want those that were sent", err)
	}

	if _, err := out.Write(sent); err == nil {
		t.Error("a write without a reader has succeeded")
	}
}
