// SPDX-License-Identifier: Apache-2.0

package testbroker

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"gregor/internal/base/plural"
)

// The numbers of entries that a history keeps.
const (
	keptEvents   = 100
	keptWarnings = 30
	keptLogLines = 40
)

// history keeps what a report says about the past. It is safe for concurrent use.
type history struct {
	mu       sync.Mutex // a leaf that guards the rest
	events   latest
	warnings latest
	log      latest
}

func newHistory() *history {
	return &history{events: latest{limit: keptEvents}, warnings: latest{limit: keptWarnings}, log: latest{limit: keptLogLines}}
}

// latest keeps the last entries of a list. An entry is a function, because the description of a fault changes with its hits.
type latest struct {
	limit   int
	entries []func() string
	dropped int
}

func (l *latest) add(entry func() string) {
	if len(l.entries) == l.limit {
		l.entries = slices.Delete(l.entries, 0, 1)
		l.dropped++
	}
	l.entries = append(l.entries, entry)
}

func (l *latest) lines() (lines []string) {
	if l.dropped > 0 {
		lines = append(lines, fmt.Sprintf("(%s left out)", plural.Count(l.dropped, "earlier line")))
	}
	for _, entry := range l.entries {
		lines = append(lines, entry())
	}
	return lines
}

// add records a fault or its end, with the time of day as the log has it.
func (h *history) add(describe func() string) {
	at := time.Now()
	h.mu.Lock()
	defer h.mu.Unlock()
	h.events.add(func() string { return at.Format("15:04:05.000 ") + describe() })
}

func (h *history) note(event string) { h.add(func() string { return event }) }

func (h *history) addLogLine(node int32, line []byte) {
	_, afterTime, _ := bytes.Cut(line, []byte(" "))
	isWarning := bytes.HasPrefix(afterTime, []byte("level=WARN")) || bytes.HasPrefix(afterTime, []byte("level=ERROR"))
	text := fmt.Sprintf("%s node %d: %s", time.Now().Format("15:04:05.000"), node, bytes.TrimSpace(afterTime))
	entry := func() string { return text }

	h.mu.Lock()
	defer h.mu.Unlock()
	h.log.add(entry)
	if isWarning {
		h.warnings.add(entry)
	}
}

// forgetWarningsOfStart keeps only the warnings about settings. The others are of nodes that were waiting for each other.
func (h *history) forgetWarningsOfStart() {
	h.mu.Lock()
	defer h.mu.Unlock()
	isOfStart := func(entry func() string) bool { return !strings.Contains(entry(), " msg=configuration ") }
	h.warnings.entries = slices.DeleteFunc(h.warnings.entries, isOfStart)
}

// ForgetHistory removes the faults and the warnings so far from the report.
func (c *Cluster) ForgetHistory() {
	h := c.history
	h.mu.Lock()
	defer h.mu.Unlock()
	h.events, h.warnings = latest{limit: keptEvents}, latest{limit: keptWarnings}
}

func (h *history) logTail() string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return strings.Join(h.log.lines(), "\n")
}

func (h *history) eventsAndWarnings() (events, warnings []string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.events.lines(), h.warnings.lines()
}

// logWriter gets the lines of a node's slog.TextHandler, each with one call.
type logWriter struct{ node *Node }

func (w logWriter) Write(line []byte) (int, error) {
	c := w.node.cluster
	c.history.addLogLine(w.node.id, line)
	c.cfg.Log(w.node.id, line)
	return len(line), nil
}
