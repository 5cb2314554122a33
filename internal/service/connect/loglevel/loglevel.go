// SPDX-License-Identifier: Apache-2.0

// Package loglevel holds the log levels that /admin/loggers changes (KIP-495). Names form a hierarchy by their
// dots. A worker logs as org.apache.kafka.connect, and a connector with its tasks as connector.NAME.
package loglevel

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	root       = "root"
	worker     = "org.apache.kafka.connect"
	maxLoggers = 1000
	maxName    = 2048
)

// Logger is the setting of one name, as the REST API shows it.
type Logger struct {
	Level        string `json:"level"`
	LastModified *int64 `json:"last_modified"`
	threshold    slog.Level
}

// Levels is safe for concurrent use.
type Levels struct {
	mu      sync.RWMutex
	loggers map[string]Logger
}

// New returns levels at INFO.
func New() *Levels {
	return &Levels{loggers: map[string]Logger{root: {Level: "INFO"}, worker: {Level: "INFO"}}}
}

// Parse translates one of Log4j's levels.
func Parse(level string) (slog.Level, bool) {
	i := slices.Index([]string{"ALL", "TRACE", "DEBUG", "INFO", "WARN", "ERROR", "FATAL", "OFF"}, strings.ToUpper(level))
	return slog.Level(4 * (i - 3)), i >= 0
}

// All returns the loggers by name.
func (l *Levels) All() map[string]Logger {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return maps.Clone(l.loggers)
}

// Set changes a logger and those below it, and returns their names in order.
func (l *Levels) Set(name, level string) ([]string, error) {
	threshold, ok := Parse(level)
	if !ok {
		return nil, fmt.Errorf("invalid log level '%s'", level)
	}
	if strings.EqualFold(name, root) {
		name = root
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, known := l.loggers[name]; !known {
		if len(l.loggers) >= maxLoggers || len(name) > maxName {
			return nil, fmt.Errorf("a worker keeps at most %d loggers, with names of up to %d bytes", maxLoggers, maxName)
		}
		l.loggers[name] = Logger{}
	}
	next := Logger{strings.ToUpper(level), new(time.Now().UnixMilli()), threshold}
	var affected []string
	for other, logger := range l.loggers {
		if name == root || strings.HasPrefix(other+".", name+".") {
			affected = append(affected, other)
			if logger.Level != next.Level {
				l.loggers[other] = next
			}
		}
	}
	slices.Sort(affected)
	return affected, nil
}

func (l *Levels) nearest(name string) Logger {
	l.mu.RLock()
	defer l.mu.RUnlock()
	for ; name != ""; name = name[:max(0, strings.LastIndexByte(name, '.'))] {
		if logger, ok := l.loggers[name]; ok {
			return logger
		}
	}
	return l.loggers[worker]
}

// Logger returns a logger that passes to out what the levels allow. The attribute "connector" selects a
// connector's level. Until a level is changed, that of out applies too.
func (l *Levels) Logger(out slog.Handler) *slog.Logger { return slog.New(handler{out, l, worker}) }

type handler struct {
	slog.Handler
	levels *Levels
	name   string
}

func (h handler) Enabled(ctx context.Context, level slog.Level) bool {
	logger := h.levels.nearest(h.name)
	return level >= logger.threshold && (logger.LastModified != nil || h.Handler.Enabled(ctx, level))
}

func (h handler) WithAttrs(attrs []slog.Attr) slog.Handler {
	for _, a := range attrs {
		if a.Key == "connector" {
			h.name = "connector." + a.Value.String()
		}
	}
	h.Handler = h.Handler.WithAttrs(attrs)
	return h
}

func (h handler) WithGroup(name string) slog.Handler {
	h.Handler = h.Handler.WithGroup(name)
	return h
}
