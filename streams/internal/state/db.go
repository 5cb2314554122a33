// SPDX-License-Identifier: Apache-2.0

// Package state keeps the committed state of one instance in a pebble database.
// There is no write-ahead log: entries and their changelog positions are written
// in one batch, so a crash only moves a store back to an earlier commit.
package state

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"

	systemfs "gregor/internal/base/vfs"
)

const (
	memtableBytes   = 64 << 20
	blockCacheBytes = 192 << 20 // pebble subtracts its memtables
	bloomBitsPerKey = 10
	blockBytes      = 16 << 10
	compactAt       = 16              // twice the number of overlapping flushes that are merged at once
	closeTimeout    = 5 * time.Second // after a failure
)

// DB is safe for concurrent use.
type DB struct {
	dir    string
	pebble *pebble.DB
	lock   *pebble.Lock
	health context.Context // ends with the first failure
	cancel context.CancelCauseFunc
	opened time.Time

	mu       sync.Mutex
	inUse    map[string]bool // by the name of the part
	released map[string]time.Time
}

// Open locks and opens the database in dir, and creates it if needed.
func Open(dir string, log *slog.Logger) (*DB, error) {
	dir = unreserved(systemfs.OS(), dir)

	// The directory is made first, so that only one of two applications that start together finds its own spelling.
	_ = os.MkdirAll(dir, 0o700) // open reports a directory that cannot be made.
	return open(ownDirectory(systemfs.OS(), dir), log, vfs.Default)
}

func open(dir string, log *slog.Logger, files vfs.FS) (*DB, error) {
	d := &DB{dir: dir, opened: time.Now(), inUse: map[string]bool{}, released: map[string]time.Time{}}
	d.health, d.cancel = context.WithCancelCause(context.Background())
	err := files.MkdirAll(dir, 0o700)
	if err != nil {
		return nil, d.fail(err)
	}
	if d.lock, err = pebble.LockDirectory(dir, files); err != nil {
		if _, ok := errors.AsType[*fs.PathError](err); ok {
			return nil, d.fail(err)
		}
		return nil, fmt.Errorf("the state directory %s is in use: stop the other instance, or give each its own Config.Dir: %w", dir, err)
	}
	o := &pebble.Options{
		FS: files, Lock: d.lock, DisableWAL: true, FormatMajorVersion: pebble.FormatNewest,
		MemTableSize: memtableBytes, CacheSize: blockCacheBytes, Logger: logger{d, log},
		L0CompactionThreshold: compactAt, L0StopWritesThreshold: 2 * compactAt,
		EventListener: &pebble.EventListener{
			BackgroundError: func(err error) { _ = d.fail(err) },
			DataCorruption:  func(info pebble.DataCorruptionInfo) { _ = d.fail(info.Details) },
		},
	}
	o.Levels[0].FilterPolicy, o.Levels[0].BlockSize = bloom.FilterPolicy(bloomBitsPerKey), blockBytes // The other levels inherit them.
	o.Levels[0].Compression = func() *sstable.CompressionProfile { return sstable.NoCompression }     // These files are soon rewritten.
	o.Levels[1].Compression = func() *sstable.CompressionProfile { return sstable.SnappyCompression }
	err = d.await(func() (err error) {
		d.pebble, err = pebble.Open(dir, o)
		return err
	})
	if err != nil {
		return nil, errors.Join(err, d.lock.Close())
	}
	return d, nil
}

// Health ends, with the error as its cause, when the database fails.
func (d *DB) Health() context.Context { return d.health }

// fail records err, unless it is nil, and returns the first failure.
func (d *DB) fail(err error) error {
	if err == nil {
		return nil
	}
	d.cancel(fmt.Errorf("cannot use the state directory %s: %w: free space on its disk, delete it if it is damaged, or change Config.Dir; "+
		"the next start restores the state from the brokers", d.dir, err))
	return context.Cause(d.health)
}

// await runs a write. On a full disk pebble would make it wait forever.
func (d *DB) await(write func() error) error {
	if err := context.Cause(d.health); err != nil {
		return err
	}
	done := make(chan error, 1)
	go func() { done <- write() }()
	select {
	case err := <-done:
		return d.fail(err)
	case <-d.health.Done():
		return context.Cause(d.health)
	}
}

// Flush makes all commits so far survive a crash.
func (d *DB) Flush() error { return d.await(d.pebble.Flush) }

// Close flushes and unlocks the database.
func (d *DB) Close() error {
	var timeout <-chan time.Time
	err := d.Flush()
	if err != nil {
		timeout = time.After(closeTimeout)
	}
	done := make(chan error, 1)
	go func() { done <- errors.Join(d.pebble.Close(), d.lock.Close()) }()
	select {
	case closeErr := <-done:
		return errors.Join(err, closeErr)
	case <-timeout:
		return err
	}
}

// ID returns what SetID saved, or "" if that cannot be read.
func (d *DB) ID(name string) string {
	b, _ := os.ReadFile(filepath.Join(d.dir, name+".id"))
	return string(b)
}

// SetID saves an identifier whose loss costs only time.
func (d *DB) SetID(name, id string) error {
	return d.fail(os.WriteFile(filepath.Join(d.dir, name+".id"), []byte(id), 0o600))
}

type logger struct {
	db  *DB
	log *slog.Logger
}

func (l logger) Infof(format string, args ...any)  { l.log.Debug(fmt.Sprintf(format, args...)) }
func (l logger) Errorf(format string, args ...any) { l.log.Error(fmt.Sprintf(format, args...)) }

// Fatalf must not return, and a library must not end the process.
func (l logger) Fatalf(format string, args ...any) {
	_ = l.db.fail(fmt.Errorf(format, args...))
	select {}
}
