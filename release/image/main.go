// SPDX-License-Identifier: Apache-2.0

// Command image writes a container image as an archive that `docker load` reads.
// It needs no container engine; the same inputs give the same bytes.
//
// The image has the paths, the user, the ports and the volumes of apache/kafka,
// and the paths of cp-kafka and of Bitnami's image, so that compose files and
// scripts written for them work. release/images calls it.
package main

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
)

// source is what an image is made of.
type source struct {
	arch, version, revision string
	created                 int64  // seconds since 1970
	gregor                  string // the program
	tools                   string // directory whose names are those of Kafka's tools
	packages                string // directory with one for each of Debian's packages, as dpkg-deb -R unpacks it
	applets                 string // file with the paths of BusyBox's commands, one a line
	busyboxVersion          string
	license                 string // file
	notices                 string // file with the licences of what the program contains
}

func main() {
	var s source
	flag.StringVar(&s.arch, "arch", "amd64", "processor, as Go names it")
	flag.StringVar(&s.version, "version", "dev", "version of gregor")
	flag.StringVar(&s.revision, "revision", "", "commit of gregor")
	flag.Int64Var(&s.created, "created", 0, "time of the image, in seconds since 1970")
	flag.StringVar(&s.gregor, "gregor", "", "program for that processor")
	flag.StringVar(&s.tools, "tools", "", "directory whose names are those of Kafka's tools")
	flag.StringVar(&s.packages, "packages", "", "directory with the unpacked packages of Debian")
	flag.StringVar(&s.applets, "applets", "", "file with what busybox --list-full prints")
	flag.StringVar(&s.busyboxVersion, "busybox-version", "", "version of Debian's package of BusyBox")
	flag.StringVar(&s.license, "license", "LICENSE", "gregor's licence")
	flag.StringVar(&s.notices, "notices", "", "file with what release/notices prints")
	out := flag.String("out", "", "archive to write")
	filesOnly := flag.Bool("files-only", false, "write a plain tar archive of the image's files, for the Dockerfile")
	flag.Parse()

	write := writeImage
	if *filesOnly {
		write = writeFiles
	}
	if err := write(s, *out); err != nil {
		fmt.Fprintln(os.Stderr, "image:", err)
		os.Exit(1)
	}
}

func writeFiles(s source, out string) error {
	all, err := layers(s)
	if err != nil {
		return err
	}
	archive, err := asTar(slices.Concat(all...))
	if err != nil {
		return err
	}
	return os.WriteFile(out, archive, 0o644)
}

func writeImage(s source, out string) error {
	image, err := build(s)
	if err != nil {
		return err
	}
	refs := map[name.Reference]v1.Image{}
	for _, tag := range []string{s.version, "latest"} {
		ref, err := name.NewTag("gregor:"+tag, name.WithDefaultRegistry(""))
		if err != nil {
			return err
		}
		refs[ref] = image
	}
	var archive bytes.Buffer
	if err := tarball.MultiRefWrite(refs, &archive); err != nil {
		return err
	}
	// The library lists the names in any order; the same inputs must give the same bytes.
	version, latest := strconv.Quote("gregor:"+s.version), strconv.Quote("gregor:latest")
	sorted := bytes.Replace(archive.Bytes(), []byte("["+latest+","+version+"]"), []byte("["+version+","+latest+"]"), 1)
	return os.WriteFile(out, sorted, 0o644)
}

// layers returns the image's files: a layer that changes with the system's files only, and
// one with the program and its notices.
func layers(s source) ([][]file, error) {
	base, err := system(s)
	if err != nil {
		return nil, err
	}
	program, err := os.ReadFile(s.gregor)
	if err != nil {
		return nil, err
	}
	notices, err := os.ReadFile(s.notices)
	if err != nil {
		return nil, err
	}
	own := []file{
		{name: "usr/bin/gregor", mode: 0o755, content: program},
		{name: "usr/share/doc/gregor/THIRD-PARTY-NOTICES", mode: 0o644, content: notices},
	}
	return [][]file{base, own}, nil
}

func build(s source) (v1.Image, error) {
	all, err := layers(s)
	if err != nil {
		return nil, err
	}

	image := empty.Image
	for _, files := range all {
		layer, err := pack(files)
		if err != nil {
			return nil, err
		}
		if image, err = mutate.AppendLayers(image, layer); err != nil {
			return nil, err
		}
	}
	f, err := image.ConfigFile()
	if err != nil {
		return nil, err
	}
	f = f.DeepCopy()
	created := v1.Time{Time: time.Unix(s.created, 0).UTC()}
	f.Architecture, f.OS, f.Created = s.arch, "linux", created
	f.History = []v1.History{{Created: created, CreatedBy: "shell and directories"}, {Created: created, CreatedBy: "gregor " + s.version}}
	f.Config = config(s)
	return mutate.ConfigFile(image, f)
}

// config is repeated in the Dockerfile.
func config(s source) v1.Config {
	return v1.Config{
		User:         "1000", // appuser; as a number, Kubernetes can tell that it is not root
		Env:          []string{"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:/opt/kafka/bin", "TOOLS_WAIT_FOR_BROKER=true"},
		Cmd:          []string{"/etc/kafka/docker/run"},
		ExposedPorts: map[string]struct{}{"9092/tcp": {}},
		Volumes:      map[string]struct{}{"/etc/kafka/secrets": {}, "/var/lib/kafka/data": {}, "/mnt/shared/config": {}},
		Healthcheck: &v1.HealthConfig{
			Test:     []string{"CMD", "gregor", "container", "health"},
			Interval: 10 * time.Second, Timeout: 10 * time.Second, StartPeriod: time.Minute, Retries: 3,
		},
		Labels: map[string]string{
			"org.opencontainers.image.title":       "gregor",
			"org.opencontainers.image.description": "Apache Kafka as one binary",
			"org.opencontainers.image.version":     s.version,
			"org.opencontainers.image.revision":    s.revision,
			"org.opencontainers.image.licenses":    "Apache-2.0 AND GPL-2.0-only AND GPL-3.0-or-later AND LGPL-2.1-or-later AND MPL-2.0 AND BSD-3-Clause AND MIT",

			// Programs may read this label, although BusyBox is not linked statically.
			"gregor.busybox-static": s.busyboxVersion,
		},
	}
}
