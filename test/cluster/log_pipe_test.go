// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package cluster

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"
)

// logPipe copies a node's output to its log file, as a container's runtime does.
type logPipe struct {
	r, w    *os.File
	blocked atomic.Bool
}

func newLogPipe(n *node) *logPipe {
	t := n.c.t
	file, err := os.Create(filepath.Join(n.dir, "log"))
	if err != nil {
		t.Fatal(err)
	}
	l := &logPipe{}
	if l.r, l.w, err = os.Pipe(); err != nil {
		t.Fatal(err)
	}
	n.output = l.w

	go func() {
		defer file.Close()
		defer l.r.Close()
		_, _ = io.Copy(file, l)
	}()
	t.Cleanup(func() {
		l.blocked.Store(false)
		l.w.Close()
	})
	return l
}

func (l *logPipe) Read(b []byte) (int, error) {
	for l.blocked.Load() {
		time.Sleep(50 * time.Millisecond)
	}
	return l.r.Read(b)
}

// block stops the copying and fills the pipe, so that the node's next line cannot be written.
func (l *logPipe) block() {
	l.blocked.Store(true)
	go func() {
		for l.blocked.Load() {
			_, _ = l.w.Write(bytes.Repeat([]byte(" "), 4096))
		}
	}()
}
