// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gregor/internal/config"
	"gregor/internal/diagnose/activity"
)

// checkWait is how long a scrape or a request waits for the file systems, one of which may be a mount that hangs.
const checkWait = time.Second

// ReportOpenPaths tells the log and a metric which stores and key files of a secured node every user of the machine can read.
// It changes none of them, because others may share them. It checks now, at each scrape, and at each call of its result.
func ReportOpenPaths(settings func() *config.Settings, metrics prometheus.Registerer, log *slog.Logger) func() activity.Permissions {
	if !settings().Broker().IsSecured() {
		return func() activity.Permissions { return activity.Permissions{} }
	}
	if runtime.GOOS == "windows" {
		return func() activity.Permissions {
			return activity.Permissions{Secured: true, Unknown: "the access lists of Windows are not checked"}
		}
	}

	p := &openPaths{find: func() []string { return findOpenPaths(settings()) }, log: log, desc: prometheus.NewDesc(
		"gregor_path_exposed", "1 for a store or key file of a secured node that every user of its machine can read.", []string{"path"}, nil)}
	p.check()
	_ = metrics.Register(p) // It fails only if the metric is there already.
	return p.permissions
}

// openPaths is a prometheus.Collector. At most one goroutine checks, and it does not hold mu meanwhile.
type openPaths struct {
	find func() []string
	log  *slog.Logger
	desc *prometheus.Desc

	mu sync.Mutex // guards the following
	// checking is closed when the running check ends, and is nil between checks.
	checking chan struct{}
	// open is the result of the last check that has ended.
	open []string
}

// check returns a channel that is closed when a check has ended.
func (p *openPaths) check() <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.checking == nil {
		p.checking = make(chan struct{})
		go p.run(p.open)
	}
	return p.checking
}

func (p *openPaths) run(reported []string) {
	open := p.find()
	for _, path := range open {
		if !slices.Contains(reported, path) {
			p.log.Warn("every user of this machine can read records or credentials; remove their access with chmod o-rwx", "path", path)
		}
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	close(p.checking)
	p.open, p.checking = open, nil
}

func (p *openPaths) Describe(to chan<- *prometheus.Desc) { to <- p.desc }

func (p *openPaths) permissions() activity.Permissions {
	found := activity.Permissions{Secured: true}
	select {
	case <-p.check():
	case <-time.After(checkWait):
		found.Unknown = "one of its file systems does not answer"
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	found.Open = p.open
	return found
}

func (p *openPaths) Collect(to chan<- prometheus.Metric) {
	for _, path := range p.permissions().Open {
		to <- prometheus.MustNewConstMetric(p.desc, prometheus.GaugeValue, 1, path)
	}
}

// findOpenPaths returns absolute paths, each once. Of the directories, only those with data count: any other one is
// represented by those of its files that the node uses.
func findOpenPaths(s *config.Settings) (open []string) {
	data := s.Files().Data
	for _, path := range s.Confidential() {
		absolute, err := filepath.Abs(path)
		if err == nil && isOpenToAll(absolute, slices.Contains(data, path)) {
			open = append(open, strings.ToValidUTF8(absolute, "?"))
		}
	}
	slices.Sort(open)
	return slices.Compact(open)
}

// isOpenToAll goes by the modes of a file and of the directories above it. A group is the operator's choice.
func isOpenToAll(path string, isData bool) bool {
	const othersEnter, othersRead = 0o001, 0o004
	needed := fs.FileMode(othersRead)
	if isData {
		needed = othersEnter
	}

	path, err := filepath.EvalSymlinks(path)
	if err != nil {
		return false
	}
	info, err := os.Stat(path)
	if err != nil || info.Mode()&needed == 0 || (!isData && !info.Mode().IsRegular()) {
		return false
	}

	for path != filepath.Dir(path) {
		path = filepath.Dir(path)
		if info, err := os.Stat(path); err != nil || info.Mode()&othersEnter == 0 {
			return false
		}
	}
	return true
}
