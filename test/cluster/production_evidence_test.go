// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package cluster

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

// evidenceTime bounds each question to a cluster that may hang.
const evidenceTime = 15 * time.Second

// saveEvidence records what the nodes of a failed test wait for, which their logs do not say.
func (p *production) saveEvidence() {
	if !p.t.Failed() {
		return
	}

	dir := os.Getenv("LOGS")
	if dir == "" {
		dir = os.TempDir()
	}
	for _, n := range p.nodes {
		path := filepath.Join(dir, fmt.Sprintf("%s-%d.goroutines", strings.ReplaceAll(p.t.Name(), "/", "-"), n.id))
		if err := p.saveGoroutines(n, path); err != nil {
			p.t.Logf("the goroutines of node %d are unknown: %v", n.id, err)
			continue
		}
		p.t.Logf("the goroutines of node %d are in %s", n.id, path)
	}

	for _, line := range []string{"txn list", "txn holders _schemas/0", "doctor"} {
		p.logOutput(line)
	}
}

func (p *production) saveGoroutines(n *node, path string) error {
	ctx, cancel := context.WithTimeout(context.Background(), evidenceTime)
	defer cancel()
	stacks, err := p.call(ctx, http.MethodGet, n.url(metricsPort)+"/debug/pprof/goroutine?debug=2", "")
	if err != nil {
		return err
	}
	return os.WriteFile(path, stacks, 0o600)
}

func (p *production) logOutput(line string) {
	ctx, cancel := context.WithTimeout(context.Background(), evidenceTime)
	defer cancel()
	cmd := exec.CommandContext(ctx, gregor, p.command(line).Args[1:]...)
	out, err := cmd.CombinedOutput()
	p.t.Logf("gregor %s (error: %v):\n%s", line, err, out)
}
