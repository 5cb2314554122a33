// SPDX-License-Identifier: Apache-2.0

//go:build linux

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/compose-spec/compose-go/v2/cli"
	"github.com/compose-spec/compose-go/v2/types"
	v1 "github.com/google/go-containerregistry/pkg/v1"
)

// up does what `docker compose up` does: it makes and starts a container for each
// service of a file. Named volumes are directories below volumes.
func up(t *testing.T, n *network, image v1.Image, file, volumes string) map[string]*container {
	t.Helper()
	options, err := cli.NewProjectOptions([]string{file}, cli.WithName("test"), cli.WithEnv([]string{"IMAGE=gregor:latest"}))
	if err != nil {
		t.Fatal(err)
	}
	project, err := options.LoadProject(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	byName := map[string]*container{}
	var all []*container
	for name, s := range project.Services {
		var environ []string
		for key, value := range s.Environment {
			if value != nil { // else it is this machine's, which has none
				environ = append(environ, key+"="+*value)
			}
		}
		var mounts []mount
		for _, v := range s.Volumes {
			mounts = append(mounts, volume(t, v, volumes))
		}
		c := create(t, n, image, name, environ, mounts...)
		if s.Hostname != "" {
			c.process.Host = s.Hostname
		}
		if s.User != "" {
			c.process.User = s.User
		}
		if h := s.HealthCheck; h != nil {
			c.check = h.Test[1:]
			if h.Test[0] == "CMD-SHELL" {
				c.check = append([]string{"sh", "-c"}, c.check...)
			}
		}
		for _, p := range s.Ports {
			c.ports = append(c.ports, publish(t, "127.0.0.1:"+p.Published, c.address, p.Target))
		}
		byName[name] = c
		all = append(all, c)
	}
	introduce(t, all...)
	for _, c := range all {
		c.start(t)
	}
	return byName
}

// volume makes what an engine mounts. A new named volume has the owner that the
// directory has in the image, which is appuser.
func volume(t *testing.T, v types.ServiceVolumeConfig, volumes string) mount {
	t.Helper()
	m := mount{Source: v.Source, Target: v.Target, ReadOnly: v.ReadOnly}
	if v.Type != types.VolumeTypeVolume {
		return m
	}
	m.Source = filepath.Join(volumes, v.Source)
	if _, err := os.Stat(m.Source); err == nil {
		return m
	}
	if err := os.Mkdir(m.Source, 0o775); err != nil {
		t.Fatal(err)
	}
	if strings.HasPrefix(v.Target, "/var/lib/kafka") {
		if err := os.Chown(m.Source, appuser, 0); err != nil {
			t.Fatal(err)
		}
	}
	return m
}
