// SPDX-License-Identifier: Apache-2.0

package main

import (
	"archive/tar"
	"bytes"
	"embed"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
)

// file is an entry of a layer: a directory where the name ends in /, a symbolic
// link where link is set.
type file struct {
	name    string
	mode    int64
	uid     int
	gid     int
	link    string
	content []byte
}

// pack makes a layer. All times are 1970, so that a layer's digest follows from
// its files alone and an upgrade fetches only what changed.
func pack(files []file) (v1.Layer, error) {
	var raw bytes.Buffer
	w := tar.NewWriter(&raw)
	for _, f := range files {
		h := &tar.Header{
			Typeflag: tar.TypeReg, Name: f.name, Mode: f.mode, Uid: f.uid,
			Gid: f.gid, Size: int64(len(f.content)), ModTime: time.Unix(0, 0),
		}
		switch {
		case f.link != "":
			h.Typeflag, h.Linkname, h.Mode = tar.TypeSymlink, f.link, 0o777
		case strings.HasSuffix(f.name, "/"):
			h.Typeflag = tar.TypeDir
		}
		if err := w.WriteHeader(h); err != nil {
			return nil, err
		}
		if _, err := w.Write(f.content); err != nil {
			return nil, err
		}
	}
	if err := w.Close(); err != nil {
		return nil, err
	}
	return tarball.LayerFromOpener(func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(raw.Bytes())), nil })
}

//go:embed files
var texts embed.FS

// appuser runs the broker, with the number that it has in apache/kafka.
const appuser = 1000

// system are the files that do not change with gregor: a shell, and the
// directories of apache/kafka.
func system(s source) ([]file, error) {
	var files []file
	root := func(mode int64, names ...string) {
		for _, name := range names {
			files = append(files, file{name: name, mode: mode})
		}
	}
	root(0o755, "bin/", "etc/", "etc/kafka/", "home/", "mnt/", "mnt/shared/", "opt/", "root/", "sbin/", "usr/", "usr/bin/", "usr/sbin/",
		"usr/share/", "usr/share/doc/", "usr/share/doc/busybox-static/", "usr/share/doc/gregor/", "var/", "var/lib/", "var/lib/kafka/")
	root(0o1777, "tmp/", "var/tmp/")
	// Group 0 may write as well: some clusters run containers as any user of it.
	for _, name := range []string{"home/appuser/", "opt/kafka/", "opt/kafka/bin/",
		"opt/kafka/config/", "opt/kafka/logs/", "etc/kafka/docker/",
		"etc/kafka/secrets/", "mnt/shared/config/", "usr/logs/", "var/lib/kafka/data/"} {
		files = append(files, file{name: name, mode: 0o775, uid: appuser})
	}
	add := func(name string, mode int64, content []byte, err error) error {
		files = append(files, file{name: name, mode: mode, content: content})
		return err
	}
	for _, f := range []struct {
		name, from string
		mode       int64
	}{
		{"bin/busybox", filepath.Join(s.busybox, "bin/busybox"), 0o755},
		{"usr/share/doc/busybox-static/copyright", filepath.Join(s.busybox, "usr/share/doc/busybox-static/copyright"), 0o644},
		{"usr/share/doc/gregor/copyright", s.license, 0o644},
	} {
		content, err := os.ReadFile(f.from)
		if err := add(f.name, f.mode, content, err); err != nil {
			return nil, err
		}
	}
	for _, f := range []struct {
		name, from string
		mode       int64
	}{
		{"bin/bash", "bash", 0o755},
		{"etc/group", "group", 0o644},
		{"etc/kafka/docker/run", "run", 0o755},
		{"etc/kafka/docker/server.properties", "server.properties", 0o644},
		{"etc/passwd", "passwd", 0o644},
	} {
		content, err := texts.ReadFile("files/" + f.from)
		if err := add(f.name, f.mode, content, err); err != nil {
			return nil, err
		}
	}
	links, err := links(s)
	return append(files, links...), err
}

// links are the commands of BusyBox, and Kafka's tools by their names.
func links(s source) ([]file, error) {
	var files []file
	list, err := os.ReadFile(s.applets)
	if err != nil {
		return nil, err
	}
	for _, path := range strings.Fields(string(list)) {
		if path != "bin/busybox" && strings.Contains(path, "/") { // linuxrc is for boot disks
			files = append(files, file{name: path, link: "/bin/busybox"})
		}
	}
	tools, err := os.ReadDir(s.tools)
	if err != nil {
		return nil, err
	}
	for _, t := range tools {
		files = append(files, file{name: "opt/kafka/bin/" + t.Name(), link: "/usr/bin/gregor"})
	}
	return files, nil
}
