// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"
)

const writerBytesPerSecond = 100e6

// besideWriter runs a load while a file on the same file system grows.
func besideWriter(inner load) load {
	return func(ctx context.Context, t *trial, d time.Duration) (outcome, error) {
		f, err := os.CreateTemp(t.session.folderOn(t.row.disk), "writer-")
		if err != nil {
			return outcome{}, err
		}
		defer os.Remove(f.Name())
		defer f.Close()
		writing, stop := context.WithCancel(ctx)
		written := make(chan error)
		go func() { written <- writeSteadily(writing, f) }()
		out, err := inner(ctx, t, d)
		stop()
		return out, errors.Join(err, <-written)
	}
}

// writeSteadily starts the write-back of each piece at once. The kernel would do the same for a program that has been writing
// for long, whereas the data of a short round would stay in the page cache and never reach the disk.
func writeSteadily(ctx context.Context, f *os.File) error {
	const startWriteBack = 2 // This is SYNC_FILE_RANGE_WRITE.
	piece := make([]byte, 1<<20)
	rand.Read(piece)
	start := time.Now()
	var size int64
	for ctx.Err() == nil {
		if _, err := f.Write(piece); err != nil {
			return err
		}
		if err := syscall.SyncFileRange(int(f.Fd()), size, int64(len(piece)), startWriteBack); err != nil {
			return err
		}
		size += int64(len(piece))
		time.Sleep(time.Duration(float64(size)/writerBytesPerSecond*float64(time.Second)) - time.Since(start))
	}
	if elapsed := time.Since(start).Seconds(); elapsed > 1 && float64(size)/elapsed < 0.8*writerBytesPerSecond {
		return fmt.Errorf("the other program could write only %.0f MB/s", float64(size)/elapsed/1e6)
	}
	return nil
}
