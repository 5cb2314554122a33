// SPDX-License-Identifier: Apache-2.0

package main

import (
	"errors"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// mount is a file system that exists for one row.
type mount struct {
	dir  string
	undo []func() error
}

// mountFor returns nil if the setting needs no file system of its own.
func mountFor(s setting, scratch string) (*mount, error) {
	if s != onOverlay {
		return nil, nil
	}
	if os.Geteuid() != 0 {
		return nil, errors.New("mounting needs root")
	}
	base, err := os.MkdirTemp(scratch, "mount-")
	if err != nil {
		return nil, err
	}
	m := &mount{dir: filepath.Join(base, "top")}
	m.undo = append(m.undo, func() error { return os.RemoveAll(base) })
	if err := m.attachOverlay(base); err != nil {
		m.remove()
		return nil, err
	}
	return m, nil
}

func (m *mount) remove() {
	for _, undo := range slices.Backward(m.undo) {
		if err := undo(); err != nil {
			log.Printf("removing %s: %v", m.dir, err)
		}
	}
}

func (m *mount) attach(source, fileSystem, options string) error {
	if err := os.Mkdir(m.dir, 0o700); err != nil {
		return err
	}
	if err := syscall.Mount(source, m.dir, fileSystem, 0, options); err != nil {
		return fmt.Errorf("mount %s: %w", fileSystem, err)
	}
	m.undo = append(m.undo, func() error { return syscall.Unmount(m.dir, 0) })
	return nil
}

func (m *mount) attachOverlay(base string) error {
	var options []string
	for _, name := range []string{"lowerdir", "upperdir", "workdir"} {
		dir := filepath.Join(base, name)
		if err := os.Mkdir(dir, 0o700); err != nil {
			return err
		}
		options = append(options, name+"="+dir)
	}
	return m.attach("overlay", "overlay", strings.Join(options, ","))
}

func outputOf(name string, args ...string) (string, error) {
	text, err := exec.Command(name, args...).CombinedOutput()
	trimmed := strings.TrimSpace(string(text))
	if err != nil {
		return "", fmt.Errorf("%s: %w: %s", name, err, trimmed)
	}
	return trimmed, nil
}
