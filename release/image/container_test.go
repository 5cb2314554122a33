// SPDX-License-Identifier: Apache-2.0

//go:build linux

package main

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
)

// container is an unpacked image with what an engine would set for it. It serves the tests of Kubernetes,
// whose kubelet is a test program. interop/containers runs the image under a real engine.
type container struct {
	image   v1.Config
	name    string
	address string
	process process
	environ []string
	network *os.File
	log     *os.File
}

// load reads the archive for this machine's processor.
func load(t *testing.T) v1.Image {
	t.Helper()
	for _, path := range archives(t) {
		image, err := tarball.ImageFromPath(path, nil)
		if err != nil {
			t.Fatal(err)
		}
		if f, err := image.ConfigFile(); err == nil && f.Architecture == runtime.GOARCH {
			return image
		}
	}
	t.Fatalf("%s names no archive for %s", archivesVariable, runtime.GOARCH)
	return nil
}

func archives(t *testing.T) []string {
	t.Helper()
	paths := strings.Fields(os.Getenv(archivesVariable))
	if len(paths) == 0 {
		t.Skip(archivesVariable + " names no archives; release/check-images does")
	}
	return paths
}

// create unpacks an image into a container.
func create(t *testing.T, n *network, image v1.Image, name string) *container {
	t.Helper()
	f, err := image.ConfigFile()
	if err != nil {
		t.Fatal(err)
	}
	c := &container{
		image: f.Config, name: name, environ: f.Config.Env,
		process: process{Root: t.TempDir(), Host: name, User: f.Config.User},
	}
	c.network, c.address = n.join(t)
	layers, err := image.Layers()
	if err != nil {
		t.Fatal(err)
	}
	for _, l := range layers {
		files, err := l.Uncompressed()
		if err == nil {
			err = errors.Join(unpack(files, c.process.Root), files.Close())
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, dir := range []string{"proc", "dev", "sys"} {
		if err := os.MkdirAll(c.path(dir), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	if c.log, err = os.Create(filepath.Join(t.TempDir(), "log")); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("%s said:\n%s", c.name, c.said())
		}
		c.log.Close()
	})
	return c
}

func unpack(files io.Reader, root string) error {
	for r := tar.NewReader(files); ; {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		path := filepath.Join(root, h.Name)
		switch h.Typeflag {
		case tar.TypeDir:
			err = os.MkdirAll(path, 0o755)
		case tar.TypeSymlink:
			err = os.Symlink(h.Linkname, path)
		case tar.TypeReg:
			var content []byte
			if content, err = io.ReadAll(r); err == nil {
				err = os.WriteFile(path, content, 0o644)
			}
		default:
			err = fmt.Errorf("%s has type %c, which the test does not know", h.Name, h.Typeflag)
		}
		if err == nil {
			err = os.Lchown(path, h.Uid, h.Gid)
		}
		if err == nil && h.Typeflag != tar.TypeSymlink {
			err = os.Chmod(path, h.FileInfo().Mode())
		}
		if err != nil {
			return err
		}
	}
}

func (c *container) path(name string) string { return filepath.Join(c.process.Root, name) }

// said is what the container has printed so far.
func (c *container) said() string {
	text, err := os.ReadFile(c.log.Name())
	return string(text) + errorText(err)
}

func errorText(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

// command is a process of the container.
func (c *container) command(args ...string) *exec.Cmd {
	cmd := exec.Command("/proc/self/exe", args...)
	p, err := json.Marshal(c.process)
	if err != nil {
		panic(err)
	}
	cmd.Env = slices.Concat(c.environ, []string{processVariable + "=" + string(p)})
	cmd.ExtraFiles = []*os.File{c.network}
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags: syscall.CLONE_NEWPID | syscall.CLONE_NEWNS | syscall.CLONE_NEWUTS, Pdeathsig: syscall.SIGKILL,
	}
	return cmd
}

// run runs a command in the container and returns what it printed.
func (c *container) run(in string, args ...string) (string, error) {
	cmd := c.command(args...)
	var out, errs bytes.Buffer
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(in), &out, &errs
	err := cmd.Run()
	if err != nil {
		err = fmt.Errorf("%s: %s: %w\n%s", c.name, strings.Join(args, " "), err, &errs)
	}
	return out.String(), err
}

func (c *container) must(t *testing.T, in string, args ...string) string {
	t.Helper()
	out, err := c.run(in, args...)
	if err != nil {
		t.Fatal(err)
	}
	return out
}
