// SPDX-License-Identifier: Apache-2.0

//go:build linux

package main

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/compose-spec/compose-go/v2/cli"
	"github.com/compose-spec/compose-go/v2/types"
	v1 "github.com/google/go-containerregistry/pkg/v1"
)

// kafkaImage matches the names that a user replaces. Services with another image do not run.
var kafkaImage = regexp.MustCompile(`(^gregor|apache/kafka|cp-kafka|bitnami\w*/kafka)(:|$)`)

// up does what `docker compose up` does: it makes and starts a container for each
// service of a file. Named volumes are directories below volumes.
func up(t *testing.T, n *network, image v1.Image, file, volumes string) map[string]*container {
	t.Helper()
	options, err := cli.NewProjectOptions([]string{file}, cli.WithName("test"), cli.WithEnv([]string{"IMAGE=gregor:latest"}))
	noError(t, err)
	project, err := options.LoadProject(t.Context())
	noError(t, err)

	byName := map[string]*container{}
	var all []*container
	for name, s := range project.Services {
		if kafkaImage.MatchString(s.Image) {
			byName[name] = createService(t, n, image, s, volumes)
			all = append(all, byName[name])
		}
	}

	introduce(t, all...)
	for _, c := range all {
		c.start(t)
	}
	return byName
}

func createService(t *testing.T, n *network, image v1.Image, s types.ServiceConfig, volumes string) *container {
	t.Helper()
	var environ []string
	for key, value := range s.Environment {
		if value != nil { // else it is this machine's, which has none
			environ = append(environ, key+"="+*value)
		}
	}

	c := create(t, n, image, s.Name, environ)
	c.aliases = []string{s.Hostname, s.ContainerName}
	c.process.Host = cmp.Or(s.Hostname, s.Name)
	c.process.User = strings.ReplaceAll(cmp.Or(s.User, c.process.User), "root", "0")
	if s.Entrypoint != nil || s.Command != nil {
		c.image.Cmd = slices.Concat(s.Entrypoint, s.Command)
	}
	if h := s.HealthCheck; h != nil {
		c.check = h.Test[1:]
		if h.Test[0] == "CMD-SHELL" {
			c.check = append([]string{"/bin/sh", "-c"}, c.check...)
		}
	}

	for _, v := range s.Volumes {
		// Some files mount the engine's socket, which no test may reach.
		if !strings.HasSuffix(v.Source, ".sock") {
			c.process.Mounts = append(c.process.Mounts, volume(t, c, v, volumes))
		}
	}
	for _, p := range s.Ports {
		c.ports = append(c.ports, publish(t, "127.0.0.1:"+p.Published, c.address, p.Target))
	}
	return c
}

// volume makes what an engine mounts. A new named volume has the owner and the mode of the image's directory, or is root's.
func volume(t *testing.T, c *container, v types.ServiceVolumeConfig, volumes string) mount {
	t.Helper()
	m := mount{Source: v.Source, Target: v.Target, ReadOnly: v.ReadOnly}
	if v.Type != types.VolumeTypeVolume {
		return m
	}

	m.Source = filepath.Join(volumes, v.Source)
	noError(t, os.MkdirAll(m.Source, 0o755))
	if info, err := os.Stat(c.path(v.Target)); err == nil {
		noError(t, os.Chown(m.Source, int(info.Sys().(*syscall.Stat_t).Uid), 0))
		noError(t, os.Chmod(m.Source, info.Mode()))
	}
	return m
}
