// SPDX-License-Identifier: Apache-2.0

package server

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/cli/command"
)

// TestDevPrepare: nodes get ports, settings and directories of their own.
func TestDevPrepare(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	d := &devCluster{env: &command.Env{}, nodes: 2, dir: dir, racks: true}
	var nodes []*devNode
	var err error
	for d.port = 30_010; d.port < 30_700; d.port += 10 { // above package freeport's, below those of connections
		if nodes, err = d.prepare(); err == nil {
			break
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	port := func(step int) string { return local(d.port + step) }
	raw, err := os.ReadFile(filepath.Join(dir, "node-2.properties"))
	if err != nil {
		t.Fatal(err)
	}
	for _, line := range []string{
		"node.id=2", "controller.quorum.voters=1@" + port(1000) + ",2@" + port(1001),
		"listeners=PLAINTEXT://" + port(1) + ",CONTROLLER://" + port(1001),
		"log.dirs=" + filepath.ToSlash(nodes[1].data), "default.replication.factor=2", "min.insync.replicas=1", "broker.rack=rack-2",
	} {
		if !strings.Contains(string(raw), line+"\n") {
			t.Errorf("no %s in\n%s", line, raw)
		}
	}
}
