// SPDX-License-Identifier: Apache-2.0

package main

import (
	"archive/tar"
	"bytes"
	"embed"
	"io"
	"os"
	"path"
	"slices"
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

// pack makes a layer.
func pack(files []file) (v1.Layer, error) {
	raw, err := asTar(files)
	if err != nil {
		return nil, err
	}
	return tarball.LayerFromOpener(func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(raw)), nil })
}

// asTar sets all times to 1970, so that a layer's digest follows from its files alone and an upgrade fetches only what changed.
func asTar(files []file) ([]byte, error) {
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
	return raw.Bytes(), nil
}

//go:embed files
var texts embed.FS

// appuser runs the broker, with the number that it has in apache/kafka.
const appuser = 1000

// writableDirs are those that the user of one of Kafka's images may write. A new volume takes the owner of its directory.
var writableDirs = []string{
	"home/appuser/", "opt/kafka/", "opt/kafka/bin/", "opt/kafka/config/", "opt/kafka/logs/", "mnt/shared/config/", "usr/logs/",
	"etc/kafka/", "etc/kafka/docker/", "etc/kafka/secrets/", "var/log/kafka/", "etc/confluent/docker/", "bitnami/", "bitnami/kafka/config/",
	"opt/bitnami/kafka/", "opt/bitnami/kafka/config/", "opt/bitnami/kafka/config/certs/", "opt/bitnami/kafka/logs/",
}

// dataDirs are those that any user may write, as with --user 501:20. A new volume takes the mode of its directory too.
var dataDirs = []string{"var/lib/kafka/", "var/lib/kafka/data/", "bitnami/kafka/", "bitnami/kafka/data/"}

// ownFiles says where the files of the directory files belong.
var ownFiles = map[string]file{
	"group":             {name: "etc/group", mode: 0o644},
	"passwd":            {name: "etc/passwd", mode: 0o644},
	"nsswitch.conf":     {name: "etc/nsswitch.conf", mode: 0o644},
	"server.properties": {name: "etc/kafka/docker/server.properties", mode: 0o644},
	"run":               {name: "etc/kafka/docker/run", mode: 0o755},
	"entrypoint":        {name: "opt/bitnami/scripts/kafka/entrypoint.sh", mode: 0o755},
	"cub":               {name: "usr/bin/cub", mode: 0o755},

	// The start scripts of Testcontainers call these.
	"bash-config":            {name: "etc/confluent/docker/bash-config", mode: 0o644},
	"zookeeper-server-start": {name: "usr/bin/zookeeper-server-start", mode: 0o755},

	// Start scripts for cp-kafka edit these.
	"confluent-run": {name: "etc/confluent/docker/run", mode: 0o775, uid: appuser},
	"configure":     {name: "etc/confluent/docker/configure", mode: 0o775, uid: appuser},
	"ensure":        {name: "etc/confluent/docker/ensure", mode: 0o775, uid: appuser},
	"launch":        {name: "etc/confluent/docker/launch", mode: 0o775, uid: appuser},
}

var aliases = map[string]string{
	"bin/sh":       "/bin/bash", // An engine runs health checks with it, and those for cp-kafka use /dev/tcp.
	"usr/bin/sh":   "/bin/bash",
	"usr/bin/bash": "/bin/bash",
	"usr/bin/nc":   "/bin/nc",
	"usr/bin/dub":  "/usr/bin/cub",
	"usr/bin/ub":   "/usr/bin/cub",

	"etc/kafka/kafka.properties":         "/opt/kafka/config/server.properties",
	"opt/bitnami/kafka/bin":              "/opt/kafka/bin",
	"opt/bitnami/scripts/kafka/run.sh":   "/etc/kafka/docker/run",
	"opt/bitnami/scripts/kafka/setup.sh": "/etc/confluent/docker/configure",
	"__cacert_entrypoint.sh":             "/opt/bitnami/scripts/kafka/entrypoint.sh",
	"entrypoint.sh":                      "/opt/bitnami/scripts/kafka/entrypoint.sh",
	"run.sh":                             "/etc/kafka/docker/run",
}

// system are the files that do not change with gregor: a shell, and the directories and scripts of Kafka's images.
func system(s source) ([]file, error) {
	files, err := debianFiles(s.packages)
	if err != nil {
		return nil, err
	}

	license, err := os.ReadFile(s.license)
	if err != nil {
		return nil, err
	}
	files = append(files, file{name: "usr/share/doc/gregor/copyright", mode: 0o644, content: license},
		file{name: "root/", mode: 0o755}, file{name: "tmp/", mode: 0o1777}, file{name: "var/tmp/", mode: 0o1777})

	// Group 0 may write as well: some clusters run containers as any user of it.
	for _, name := range writableDirs {
		files = append(files, file{name: name, mode: 0o775, uid: appuser})
	}
	for _, name := range dataDirs {
		files = append(files, file{name: name, mode: 0o1777, uid: appuser})
	}
	for from, f := range ownFiles {
		if f.content, err = texts.ReadFile("files/" + from); err != nil {
			return nil, err
		}
		files = append(files, f)
	}
	for name, target := range aliases {
		files = append(files, file{name: name, link: target})
	}

	links, err := links(s)
	return asTree(append(files, links...)), err
}

// asTree adds the missing directories and sorts by name. Of two files with one name, the first stays.
func asTree(files []file) []file {
	for _, f := range files {
		for dir := path.Dir(f.name); dir != "."; dir = path.Dir(dir) {
			files = append(files, file{name: dir + "/", mode: 0o755})
		}
	}

	slices.SortStableFunc(files, func(a, b file) int { return strings.Compare(a.name, b.name) })
	return slices.CompactFunc(files, func(a, b file) bool { return a.name == b.name })
}

// links are the commands of BusyBox, and Kafka's tools by their names.
func links(s source) ([]file, error) {
	var files []file
	list, err := os.ReadFile(s.applets)
	if err != nil {
		return nil, err
	}
	for _, applet := range strings.Fields(string(list)) {
		if applet != "bin/busybox" && strings.Contains(applet, "/") { // linuxrc is for boot disks
			files = append(files, file{name: applet, link: "/bin/busybox"})
		}
	}
	tools, err := os.ReadDir(s.tools)
	if err != nil {
		return nil, err
	}
	for _, t := range tools {
		for _, dir := range []string{"opt/kafka/bin/", "usr/bin/", "bin/"} {
			if dir+t.Name() != "usr/bin/gregor" {
				files = append(files, file{name: dir + t.Name(), link: "/usr/bin/gregor"})
			}
		}
	}
	return files, nil
}
