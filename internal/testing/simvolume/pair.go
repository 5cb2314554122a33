// SPDX-License-Identifier: Apache-2.0

package simvolume

import (
	"io"
	"io/fs"
	"path/filepath"
	"strings"

	"gregor/internal/base/blockdev"
	"gregor/internal/base/vfs"
)

// Pair is a file system of two disks.
type Pair struct {
	root, mounted vfs.FS
	at            string
}

// Mount puts everything from the path at downwards, which is a child of the root directory, on a second disk.
func Mount(root vfs.FS, at string, mounted vfs.FS) (*Pair, error) {
	if err := mounted.MkdirAll(at); err != nil {
		return nil, err
	}
	return &Pair{root: root, mounted: mounted, at: at}, mounted.SyncDir("/")
}

func (p *Pair) of(name string) vfs.FS {
	if strings.HasPrefix(filepath.ToSlash(name)+"/", p.at+"/") {
		return p.mounted
	}
	return p.root
}

// DeviceOf is nil unless the path is on a Volume.
func (p *Pair) DeviceOf(path string) blockdev.Device {
	device, _ := p.of(path).(blockdev.Device)
	return device
}

func (p *Pair) Create(name string) (vfs.File, error)   { return p.of(name).Create(name) }
func (p *Pair) OpenRW(name string) (vfs.File, error)   { return p.of(name).OpenRW(name) }
func (p *Pair) Open(name string) (vfs.File, error)     { return p.of(name).Open(name) }
func (p *Pair) Remove(name string) error               { return p.of(name).Remove(name) }
func (p *Pair) RemoveAll(name string) error            { return p.of(name).RemoveAll(name) }
func (p *Pair) MkdirAll(name string) error             { return p.of(name).MkdirAll(name) }
func (p *Pair) List(dir string) ([]fs.DirEntry, error) { return p.of(dir).List(dir) }
func (p *Pair) Stat(name string) (fs.FileInfo, error)  { return p.of(name).Stat(name) }
func (p *Pair) SyncDir(dir string) error               { return p.of(dir).SyncDir(dir) }
func (p *Pair) SyncFS(dir string) error                { return p.of(dir).SyncFS(dir) }
func (p *Pair) CacheID(dir string) string              { return p.of(dir).CacheID(dir) }
func (p *Pair) Lock(name string) (io.Closer, error)    { return p.of(name).Lock(name) }
func (p *Pair) Usage(dir string) (vfs.Usage, error)    { return p.of(dir).Usage(dir) }
func (p *Pair) Link(from, to string) error             { return p.of(from).Link(from, to) }
func (p *Pair) Rename(from, to string) error           { return p.of(from).Rename(from, to) }
func (p *Pair) WriteBack(dir string)                   { p.of(dir).WriteBack(dir) }
