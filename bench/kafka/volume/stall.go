// SPDX-License-Identifier: Apache-2.0

package volume

import (
	"context"
	"errors"
	"os"
	"syscall"
	"time"

	"gregor/internal/base/wait"
)

// Stall lets the volume answer nothing for a time. It fails if the volume has answered a read meanwhile.
func (v *Volume) Stall(ctx context.Context, d time.Duration) error {
	// The read goes to the device. A write to a file would commit the file system's journal, and so change what a server feels.
	device, err := os.OpenFile(v.device, os.O_RDONLY|syscall.O_DIRECT, 0)
	if err != nil {
		return err
	}
	defer device.Close()
	block, err := syscall.Mmap(-1, 0, blockBytes, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_ANON|syscall.MAP_PRIVATE)
	if err != nil {
		return err
	}
	defer func() { _ = syscall.Munmap(block) }() // It fails only for memory that is not mapped.

	if err := v.server.Signal(syscall.SIGSTOP); err != nil {
		return err
	}
	read := make(chan error, 1)
	time.AfterFunc(d/2, func() { // The emulator's threads need a moment to stop.
		_, err := device.ReadAt(block, 0)
		read <- err
	})
	interrupted := wait.Sleep(ctx, d)
	answered := len(read) > 0
	if err := v.server.Signal(syscall.SIGCONT); err != nil {
		return err
	}

	if err := errors.Join(interrupted, <-read); err != nil {
		return err
	}
	if answered {
		return errors.New("the volume has answered a read during its stall")
	}
	return nil
}
