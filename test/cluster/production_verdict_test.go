// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package cluster

import (
	"bytes"
	"net/http"
	"slices"
	"strings"
	"time"
)

// verdict is what the commands that gate an update say during a fault.
type verdict int

const (
	anyVerdict verdict = iota
	failsBoth
	passesBoth
)

// checkVerdict is called while the fault lasts.
func (f fault) checkVerdict(p *production, began time.Time) {
	if f.verdict == anyVerdict && !f.sparesDisks {
		return
	}

	for _, line := range []string{"doctor", "cluster status --check"} {
		out, err := p.command(line).CombinedOutput()
		if (f.verdict == failsBoth && err == nil) || (f.verdict == passesBoth && err != nil) {
			p.t.Errorf("gregor %s ends with the error %v, want the opposite:\n%s", line, err, out)
		}
		if f.sparesDisks && bytes.Contains(out, []byte("disk hangs")) {
			p.t.Errorf("gregor %s blames a disk:\n%s", line, out)
		}
	}

	if f.verdict == passesBoth {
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
