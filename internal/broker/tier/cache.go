// SPDX-License-Identifier: Apache-2.0

package tier

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/storage"
	"gregor/internal/broker/storage/segment"
	"gregor/internal/broker/tier/plan"
)

// CacheDirName is the cache's directory in a log directory. It has the name of Kafka's, which Kafka ignores at its start.
const CacheDirName = "remote-log-index-cache"

const (
	// minCacheBytes is the least size of the cache on a disk, and its largest size in memory while the disk is nearly full.
	minCacheBytes = 32 << 20
	// The cache takes one part in cacheShare of its volume, and is emptied when less than that is free, or than maxFreeBytes.
	cacheShare   = 20
	maxFreeBytes = 1 << 30
	// unreadLife is after how long a chunk that was read ahead and not asked for is dropped.
	unreadLife = time.Minute
	// unusedLife is after how long without a reader any chunk is dropped. Otherwise a cache that never fills up would keep
	// expired records and deleted topics on the disk until the node stops.
	unusedLife = 24 * time.Hour
	// diskRetry is for how long chunks are kept in memory after a file could not be written.
	diskRetry = time.Minute
)

type chunkKey struct {
	object meta.ObjectName
	index  int
}

// cache keeps downloaded chunks as files, from which they are sent. A file is never changed, and is evicted by unlinking,
// because a socket may still refer to its pages. While the disk is nearly full or unresponsive the chunks are in memory.
type cache struct {
	s         *Service
	chunks    lru[chunkKey, *chunk]
	unwritten unwrittenChunks

	dir       atomic.Pointer[string] // nil: there is no usable disk
	disk      watchedDisk
	volume    atomic.Int64 // bytes
	diskFull  atomic.Bool
	failedAt  atomic.Pointer[time.Time]
	files     atomic.Int64 // numbers them
	ahead     atomic.Int64 // bytes that are being or have been read ahead, and were not asked for yet
	inMemory  atomic.Int64 // bytes of the chunks without a file
	lastSweep time.Time    // It belongs to tidy.
}

func newCache(s *Service) *cache {
	c := &cache{s: s}
	c.chunks.limit = c.capacity
	c.chunks.most = func() int { return limits().chunks }
	c.chunks.weight = func(x *chunk) int64 { return max(x.Size, 16<<10) } // Small ones cost memory and inodes.
	c.chunks.dropped = c.dropped
	return c
}

// open removes what an earlier process has left, and chooses the directory.
func (c *cache) open() {
	for _, d := range c.s.cfg.Table().Dirs() {
		dir := filepath.Join(d.Path(), CacheDirName)
		if d.Err() == nil && c.s.cfg.FS.RemoveAll(dir) == nil {
			c.disk.dir.CompareAndSwap(nil, d)
			c.dir.CompareAndSwap(nil, &dir)
		}
	}
	c.checkDisk()
}

func (c *cache) onDisk() bool {
	failed := c.failedAt.Load()
	return c.dir.Load() != nil && !c.diskFull.Load() && !c.disk.unresponsive() && (failed == nil || time.Since(*failed) > diskRetry)
}

func (c *cache) capacity() int64 {
	switch configured := c.s.settings().CacheBytes; {
	case !c.onDisk():
		return limits().chunkBytes
	case configured >= 0:
		return max(configured, minCacheBytes)
	}
	return max(c.volume.Load()/cacheShare, minCacheBytes)
}

// checkDisk empties the cache if its disk is nearly full.
func (c *cache) checkDisk() {
	dir := c.dir.Load()
	if dir == nil {
		return
	}
	var usage vfs.Usage
	err := c.disk.call(func() (err error) {
		usage, err = c.s.cfg.FS.Usage(filepath.Dir(*dir))
		return err
	}, nil)
	if errors.Is(err, errDiskUnresponsive) {
		return
	}

	c.volume.Store(usage.Total)
	full := err != nil || usage.Free < min(usage.Total/cacheShare, maxFreeBytes)
	if wasFull := c.diskFull.Swap(full); full && !wasFull {
		c.chunks.removeIf(func(x *chunk) bool { return x.path != "" })
	} else if wasFull && !full {
		c.chunks.removeIf(func(x *chunk) bool { return x.path == "" })
	}
}

// tidy is called every second.
func (c *cache) tidy() {
	c.disk.runPostponed()
	if c.unwritten.begin() {
		c.s.spawn(c.writeBack)
	}
	if c.chunks.size() == 0 {
		return
	}
	c.checkDisk()
	c.chunks.removeUnused(unusedLife)
	if c.ahead.Load() > 0 && time.Since(c.lastSweep) > unreadLife {
		c.lastSweep = time.Now()
		c.chunks.removeIf(func(x *chunk) bool { return x.reserved.Load() > 0 && time.Since(x.loaded) > unreadLife })
	}
}

func (c *cache) empty() {
	c.chunks.removeIf(func(*chunk) bool { return true })
	if dir := c.dir.Load(); dir != nil {
		_ = c.s.cfg.FS.RemoveAll(*dir) // The next start tries again.
	}
}

func (c *cache) dropped(x *chunk) {
	c.ahead.Add(-x.reserved.Swap(0))
	c.inMemory.Add(-int64(len(x.bytes)))
	if x.path != "" {
		c.disk.cleanUp(func() error { return c.s.cfg.FS.Remove(x.path) })
	}
}

// reserve counts bytes that are read ahead, unless they would push out what readers are about to use.
func (c *cache) reserve(bytes int64) bool {
	if c.ahead.Add(bytes) <= c.capacity()/2 {
		return true
	}
	c.ahead.Add(-bytes)
	return false
}

// errCacheFile is wrapped by the error for a file of the cache that cannot be written. The next attempt uses memory.
var errCacheFile = errors.New("the cache cannot be written")

var downloadBuffers = sync.Pool{New: func() any { return new(make([]byte, 256<<10)) }}

// receive reads size bytes as a new chunk, and returns it with their checksum. The caller puts or drops it.
func (c *cache) receive(body io.Reader, size int64) (x *chunk, sum uint32, err error) {
	x = &chunk{loaded: time.Now()}
	x.checked.Store(&x.loaded)
	var marker marker
	c.checkDisk()
	if !c.onDisk() {
		x.bytes = make([]byte, size)
		if _, err := io.ReadFull(body, x.bytes); err != nil {
			return nil, 0, err
		}
		c.inMemory.Add(size)
		marker.scan(x.bytes)
		x.marks = marker.marks
		return x, plan.Checksum(0, x.bytes), nil
	}
	if sum, err = c.receiveFile(x, body, size, &marker); err != nil {
		return nil, 0, err
	}
	x.marks = marker.marks
	return x, sum, nil
}

// receiveFile is receive for a chunk on the disk. After an error its file is removed.
func (c *cache) receiveFile(x *chunk, body io.Reader, size int64, marker *marker) (sum uint32, err error) {
	var file vfs.File
	discard := func() error {
		if file == nil {
			return nil
		}
		return errors.Join(file.Close(), c.s.cfg.FS.Remove(x.path))
	}
	err = c.disk.call(func() error {
		created, err := c.create(x)
		if err == nil {
			file = created
		}
		return err
	}, discard)
	if err != nil {
		return 0, c.failed(err)
	}

	buffer := downloadBuffers.Get().(*[]byte) // It is not reused after an error, because a write may still have it.
	for at := int64(0); at < size; at += int64(len(*buffer)) {
		b := (*buffer)[:min(int64(len(*buffer)), size-at)]
		if _, err := io.ReadFull(body, b); err != nil {
			c.disk.cleanUp(discard)
			return 0, err
		}
		sum = plan.Checksum(sum, b)
		marker.scan(b)

		err := c.disk.call(func() error {
			_, err := file.WriteAt(b, at)
			return err
		}, discard)
		if err != nil {
			return 0, c.failed(err)
		}
	}
	downloadBuffers.Put(buffer)
	return sum, c.failed(c.disk.call(file.Close, func() error { return c.s.cfg.FS.Remove(x.path) }))
}

func (c *cache) create(x *chunk) (vfs.File, error) {
	dir := *c.dir.Load()
	x.path = filepath.Join(dir, strconv.FormatInt(c.files.Add(1), 10))
	file, err := c.s.cfg.FS.Create(x.path)
	if !errors.Is(err, fs.ErrNotExist) {
		return file, err
	}
	if err := c.s.cfg.FS.MkdirAll(dir); err != nil {
		return nil, err
	}
	return c.s.cfg.FS.Create(x.path)
}

// failed moves the cache to memory for a while, unless err is nil.
func (c *cache) failed(err error) error {
	if err == nil {
		return nil
	}
	c.failedAt.Store(new(time.Now()))
	c.chunks.removeIf(func(x *chunk) bool { return x.path != "" })
	return fmt.Errorf("%w: %s", errCacheFile, err.Error())
}

// errEvicted means that a chunk must be downloaded again.
var errEvicted = errors.New("the chunk has left the cache")

// whole returns all of a chunk, which must be released. Like the bytes of a log, it has been verified within the last seconds.
func (c *cache) whole(x *chunk, recheck bool) (storage.Slice, error) {
	slice := storage.Slice{Bytes: x.bytes, N: int(x.Size), Path: x.path, First: x.First, Next: x.Next, Release: func() {}}
	if x.path == "" {
		return slice, nil
	}
	if c.disk.unresponsive() {
		c.chunks.removeIf(func(other *chunk) bool { return other.path != "" })
		return storage.Slice{}, errEvicted
	}

	file, err := c.s.cfg.FS.Open(x.path)
	if err == nil {
		slice.File, slice.Release = file, func() { _ = file.Close() }
		if recheck || time.Since(*x.checked.Load()) > segment.CheckLifetime {
			err = x.verify(file)
		}
	}
	if err != nil {
		slice.Release()
		c.chunks.removeIf(func(other *chunk) bool { return other == x })
		return storage.Slice{}, errEvicted
	}
	return slice, nil
}
