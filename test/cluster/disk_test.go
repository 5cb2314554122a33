// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package cluster

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"gregor/internal/testing/loopdisk"
)

// disk is the disk of a node, which can also crawl and fill up.
type disk struct {
	*loopdisk.Disk
	t testing.TB
}

// newDisk moves the node's log directory to a new disk.
func newDisk(n *node) *disk {
	d := loopdisk.New(n.c.t, loopdisk.Config{Folder: n.dir, InMemory: true, Kill: func() {
		if !n.isDown() {
			n.signal(syscall.SIGKILL)
		}
	}})
	n.data = filepath.Join(d.Path, "data")
	return &disk{Disk: d, t: n.c.t}
}

// crawl lets the device work for a moment every 1.2 s. A sync may need several of these moments.
func (d *disk) crawl() (end func()) {
	return repeat(d.t, 2*time.Millisecond, func(context.Context) {
		resume := d.Hang()
		time.Sleep(1200 * time.Millisecond)
		resume()
	})
}

// fill takes all free blocks, and goes on taking those that are freed.
func (d *disk) fill() (end func()) {
	var size int64
	return d.occupy(func(dir string) error {
		f, err := os.OpenFile(filepath.Join(dir, "blocks"), os.O_CREATE|os.O_WRONLY, 0o600)
		if err != nil {
			return err
		}
		defer f.Close()

		for err == nil || errors.Is(err, syscall.EINTR) {
			const step = 64 << 20
			if err = unix.Fallocate(int(f.Fd()), 0, size, step); err == nil {
				size += step
			}
		}
		return err // The call that fails keeps the blocks that it has found.
	})
}

// useUpInodes is fill for inodes.
func (d *disk) useUpInodes() (end func()) {
	files := 0
	return d.occupy(func(dir string) error {
		for ; ; files++ {
			if err := os.WriteFile(filepath.Join(dir, strconv.Itoa(files)), nil, 0o600); err != nil {
				return err
			}
		}
	})
}

// occupy plays another program that fills a directory of the disk again and again.
func (d *disk) occupy(fill func(dir string) error) (end func()) {
	dir, err := os.MkdirTemp(d.Path, "other")
	if err != nil {
		d.t.Fatal(err)
	}
	step := func(context.Context) {
		if err := fill(dir); !errors.Is(err, syscall.ENOSPC) {
			d.t.Errorf("fill %s: %v, want a full disk", dir, err)
		}
	}

	step(d.t.Context())
	stop := repeat(d.t, 200*time.Millisecond, step)
	return func() {
		stop()
		if err := os.RemoveAll(dir); err != nil {
			d.t.Error(err)
		}
	}
}
