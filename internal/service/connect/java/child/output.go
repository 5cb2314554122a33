// SPDX-License-Identifier: Apache-2.0

package child

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
)

// LogSettings returns the properties with which Log4j 2 writes what Output reads: each event as one line of JSON.
func LogSettings() map[string]string {
	return map[string]string{
		"appender.out.type": "Console", "appender.out.name": "out",
		"appender.out.layout.type": "PatternLayout", "appender.out.layout.charset": "UTF-8",
		"appender.out.layout.alwaysWriteExceptions": "false",
		"appender.out.layout.pattern": `{"level":"%p","logger":"%enc{%c}{JSON}","context":"%enc{%X{connector.context}}{JSON}",` +
			`"message":"%enc{%m}{JSON}","trace":"%enc{%ex}{JSON}"}%n`,
		"rootLogger.level": "WARN", "rootLogger.appenderRef.out.ref": "out",
		"shutdownHook": "disable", // It would silence the worker's own.
	}
}

const (
	maxLine    = 256 << 10
	maxSummary = 600
	keptErrors = 64
)

type event struct{ Level, Logger, Context, Message, Trace string }

// summary returns the message with the exception's innermost cause.
func (e event) summary() string {
	text, _, _ := strings.Cut(e.Message, "\n")
	causes := strings.Split(e.Trace, "\nCaused by: ")
	cause, _, _ := strings.Cut(causes[len(causes)-1], "\n")
	if cause == "" {
		return fmt.Sprintf("%.*s", maxSummary, text)
	}
	return fmt.Sprintf("%.*s: %.*s", maxSummary, strings.TrimRight(text, ": "), maxSummary, strings.TrimSpace(cause))
}

// Output turns what a Java worker prints into entries of a log, and remembers the last errors. One goroutine writes.
type Output struct {
	Log  *slog.Logger
	Hide func(string) string // removes secrets

	line []byte // so far; at most maxLine bytes

	mu     sync.Mutex
	errors []event  // with the summary as the message
	plain  []string // the last lines that have come from Java itself since the last event
}

// Write implements io.Writer.
func (o *Output) Write(text []byte) (int, error) {
	for part := range bytes.Lines(text) {
		o.line = append(o.line, part[:min(len(part), maxLine-len(o.line))]...)
		if part[len(part)-1] == '\n' {
			o.handle(bytes.TrimSpace(o.line))
			o.line = o.line[:0]
		}
	}
	return len(text), nil
}

func (o *Output) handle(line []byte) {
	var e event
	if json.Unmarshal(line, &e) != nil || e.Level == "" {
		o.handlePlain(event{Message: o.Hide(string(line))}.summary())
		return
	}
	e.Message, e.Trace = o.Hide(e.Message), o.Hide(e.Trace)

	level := slog.LevelInfo // Lower levels appear only on request, and must then pass this process's own filter.
	switch e.Level {
	case "WARN":
		level = slog.LevelWarn
	case "ERROR", "FATAL":
		level = slog.LevelError
	}
	o.remember(e, level)

	attributes := slices.DeleteFunc([]slog.Attr{
		slog.String("message", e.Message), slog.String("class", e.Logger),
		slog.String("context", strings.TrimSpace(e.Context)), slog.String("trace", e.Trace),
	}, func(a slog.Attr) bool { return a.Value.String() == "" })
	o.Log.LogAttrs(context.Background(), level, "Java worker", attributes...)
}

func (o *Output) remember(e event, level slog.Level) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.plain = nil
	if level == slog.LevelError {
		o.errors = append(last(o.errors, keptErrors), event{Context: e.Context, Message: e.summary()})
	}
}

func (o *Output) handlePlain(line string) {
	if line == "" {
		return
	}
	o.Log.Info("Java worker", "output", line)

	o.mu.Lock()
	defer o.mu.Unlock()
	if !strings.HasPrefix(line, "at ") && !strings.HasPrefix(line, "... ") {
		o.plain = append(last(o.plain, 2), line)
	}
}

// Errors returns the last errors of a connector and its tasks, or with "" those of the worker itself.
func (o *Output) Errors(connector string) (found []string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, e := range o.errors {
		matches := (connector == "" && e.Context == "") || strings.HasPrefix(e.Context, "["+connector+"|")
		if matches && !slices.Contains(found, e.Message) {
			found = append(found, e.Message)
		}
	}
	return last(found, 3)
}

// LastWords returns what may explain the end of the process.
func (o *Output) LastWords() string {
	errors := last(o.Errors(""), 2)

	o.mu.Lock()
	defer o.mu.Unlock()
	if i := slices.IndexFunc(o.plain, func(line string) bool { return strings.Contains(line, "OutOfMemoryError") }); i >= 0 {
		return o.plain[i]
	}
	return strings.Join(append(errors, o.plain...), "; ")
}

func last[T string | event](items []T, n int) []T { return items[max(0, len(items)-n):] }
