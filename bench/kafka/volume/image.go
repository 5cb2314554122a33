// SPDX-License-Identifier: Apache-2.0

package volume

import (
	"fmt"
	"log"
	"runtime"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"

	"gregor/bench/internal/precise"
)

const (
	imageBytes = 32 << 30
	blockBytes = 4096
)

// Serve serves an image until it is unmounted. The arguments are those that Attach appends to its command.
//
// It needs a process of its own. One that waits for its own FUSE file, as in sync, cannot even be killed.
func Serve(args []string) error {
	if len(args) != 3 {
		return fmt.Errorf("the arguments are %q, not a profile, bytes of memory and a file", args)
	}
	profile, ok := Named(args[0])
	if !ok {
		return fmt.Errorf("there is no profile %q", args[0])
	}
	memory, err := strconv.ParseUint(args[1], 10, 48)
	if err != nil {
		return err
	}

	runtime.GOMAXPROCS(64) // Goroutines block in sleeps and in reads of /dev/fuse, and no reply may wait for their processors.
	server, err := fuse.NewServer(newImage(profile, newContent(int64(memory)), precise.BlockUntil), args[2], &fuse.MountOptions{
		Name: "volume", DirectMountStrict: true, DisableXAttrs: true, DisableSplice: true,
		MaxWrite: 2 * operationBytes, MaxBackground: 256, CongestionThreshold: 256, ExtraCapabilities: fuse.CAP_ASYNC_DIO,
	})
	if err != nil {
		return err
	}
	server.Serve()
	return nil
}

// image is a FUSE file system whose root is a regular file. Each request has a goroutine of its own.
type image struct {
	fuse.RawFileSystem
	budget     budget
	content    *content
	sleepUntil func(time.Time)
	full       sync.Once
}

func newImage(p Profile, c *content, sleepUntil func(time.Time)) *image {
	return &image{RawFileSystem: fuse.NewDefaultRawFileSystem(), budget: budget{profile: p}, content: c, sleepUntil: sleepUntil}
}

func (*image) GetAttr(_ <-chan struct{}, _ *fuse.GetAttrIn, out *fuse.AttrOut) fuse.Status {
	out.Attr = fuse.Attr{Ino: 1, Size: imageBytes, Mode: syscall.S_IFREG | 0o600, Nlink: 1, Blksize: blockBytes}
	out.SetTimeout(24 * time.Hour)
	return fuse.OK
}

// StatFs gives the loop device the size of a block, without which it discards nothing.
func (*image) StatFs(_ <-chan struct{}, _ *fuse.InHeader, out *fuse.StatfsOut) fuse.Status {
	out.Bsize, out.Frsize = blockBytes, blockBytes
	return fuse.OK
}

func (*image) Open(_ <-chan struct{}, _ *fuse.OpenIn, out *fuse.OpenOut) fuse.Status {
	out.OpenFlags = fuse.FOPEN_DIRECT_IO | fuse.FOPEN_PARALLEL_DIRECT_WRITES
	return fuse.OK
}

func (m *image) Read(_ <-chan struct{}, in *fuse.ReadIn, buffer []byte) (fuse.ReadResult, fuse.Status) {
	data := buffer[:min(uint64(in.Size), imageBytes-min(in.Offset, imageBytes))]
	due := m.budget.admit(time.Now(), len(data), m.budget.profile.Read)
	m.content.read(data, int64(in.Offset))
	m.sleepUntil(due)
	return fuse.ReadResultData(data), fuse.OK
}

func (m *image) Write(_ <-chan struct{}, in *fuse.WriteIn, data []byte) (uint32, fuse.Status) {
	due := m.budget.admit(time.Now(), len(data), m.budget.profile.Write)
	if !m.content.write(data, int64(in.Offset)) {
		m.full.Do(func() { log.Print("an emulated volume has used up its memory; choose fewer sides or shorter rounds") })
		return 0, fuse.Status(syscall.ENOSPC)
	}
	m.sleepUntil(due)
	return uint32(len(data)), fuse.OK
}

// Fallocate is how a loop device discards or zeroes a range. It costs one operation.
func (m *image) Fallocate(_ <-chan struct{}, in *fuse.FallocateIn) fuse.Status {
	due := m.budget.admit(time.Now(), 0, m.budget.profile.Write)
	m.content.discard(int64(in.Offset), int64(in.Length))
	m.sleepUntil(due)
	return fuse.OK
}
