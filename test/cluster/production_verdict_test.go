// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package cluster

import (
	"bytes"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"time"
)

// verdict has the exit statuses of commands during a fault.
type verdict map[string]int

const doctorLine, checkLine = "doctor", "cluster status --check"

var (
	failsBoth   = verdict{doctorLine: 1, checkLine: 1}
	failsDoctor = verdict{doctorLine: 1, checkLine: 0}
	failsCheck  = verdict{doctorLine: 0, checkLine: 1}
	passesBoth  = verdict{doctorLine: 0, checkLine: 0}
)

// checkVerdict is called while the fault lasts.
func (f fault) checkVerdict(p *production, began time.Time) {
	if f.verdict == nil && !f.sparesDisks {
		return
	}

	for _, line := range []string{doctorLine, checkLine} {
		// Doctor fails for any address that it is given and cannot reach, whatever the verdict is. Node 1 always runs.
		cmd := exec.Command(gregor, slices.Concat(strings.Fields(line), []string{"-b", p.nodes[0].addr()}, p.loginFlags)...)
		out, err := cmd.CombinedOutput()
		if want, stated := f.verdict[line]; stated && cmd.ProcessState.ExitCode() != want {
			p.t.Errorf("gregor %s ends with the error %v, want the status %d:\n%s", line, err, want, out)
		}
		if f.sparesDisks && bytes.Contains(out, []byte("disk hangs")) {
			p.t.Errorf("gregor %s blames a disk:\n%s", line, out)
		}
	}

	if status, stated := f.verdict[checkLine]; stated && status == 0 {
		p.checkReady()
	}
	if f.sparesDisks {
		p.checkNoDiskWasBlamed(began)
	}
}

func (p *production) checkReady() {
	for _, n := range p.nodes {
		if _, err := p.call(p.t.Context(), http.MethodGet, n.url(metricsPort)+"/health/ready", ""); err != nil {
			p.t.Errorf("node %d must be ready: %v", n.id, err)
		}
	}
}

func (p *production) checkNoDiskWasBlamed(since time.Time) {
	blames := func(s statement) bool {
		return slices.ContainsFunc(s.causes, func(c cause) bool { return strings.HasPrefix(c.Kind, "disk_") })
	}
	for _, w := range p.witnesses {
		statements := w.since(since)
		if i := slices.IndexFunc(statements, blames); i >= 0 {
			p.t.Errorf("%s blames a disk: %v", w.name, statements[i])
		}
	}
}
