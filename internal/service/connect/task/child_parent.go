// SPDX-License-Identifier: Apache-2.0

package task

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"os/exec"
	"slices"
	"strings"
	"time"

	"gregor/internal/base/memory"
	"gregor/internal/service/connect/position"
	"gregor/internal/service/sizing"
)

const (
	// childSilence is how long a child may fail to report before it counts as frozen.
	childSilence = time.Minute
	// stderrKept is how much of a child's standard error goes into the trace.
	stderrKept = 4 << 10
)

func (a *attempt) isolated() bool {
	mode := a.config.String("gregor.isolation")
	if len(a.rt.options.ChildCommand) == 0 || a.rt.options.Preview != nil {
		if mode == "process" {
			a.log.Warn("gregor.isolation=process has no effect: this worker starts no child processes")
		}
		return false
	}
	return mode == "process" || (mode == "auto" && a.plugin.Isolated != nil && a.plugin.Isolated(a.config))
}

// runChild runs the attempt in a child process, which is killed when the attempt is cancelled.
func runChild(a *attempt) error {
	start := childStart{
		Protocol: childProtocol, Options: a.rt.options, Spec: a.handle.spec, Stats: a.stats.snapshot(),
		Letters: a.handle.letters.all(), Debug: a.log.Enabled(a.ctx, slog.LevelDebug), MemoryLimit: memory.Process().Limit(),
	}
	start.Spec.Paused = false
	start.UsedTopics = a.handle.usedTopics()
	cleanUp, err := a.startRelays(&start)
	defer cleanUp()
	if err != nil {
		return fmt.Errorf("prepare the task's process: %w", err)
	}
	command := a.rt.options.ChildCommand
	cmd := exec.CommandContext(a.ctx, command[0], command[1:]...)
	var stderr crashOutput
	cmd.Stderr, cmd.WaitDelay = &stderr, time.Second
	in, out, err := startWithPipes(cmd)
	if err != nil {
		return fmt.Errorf("start the task's process: %w", err)
	}
	a.log.Debug("started a child process", "pid", cmd.Process.Pid)
	defer sizing.CountProcess(memory.Services, cmd.Process.Pid)()
	child := &pipe{out: in}
	a.goroutines.Go(func() { a.steerChild(child, start) })
	exit := a.listenToChild(child, out)
	_ = in.Close()
	defer time.AfterFunc(2*time.Second, func() { _ = cmd.Process.Kill() }).Stop()
	_ = cmd.Wait() // The error is ignored because the message below includes cmd.ProcessState.
	if exit != nil {
		a.handle.letters.restore(exit.Letters)
		return exit.err()
	}
	a.effects.sent.Store(true) // What a process did before it died is not known.
	return errors.New(strings.TrimSpace(fmt.Sprintf("the task's process ended: %v\n%s", cmd.ProcessState, stderr.wholeLines())))
}

func (a *attempt) steerChild(child *pipe, start childStart) {
	child.send(start)
	a.goroutines.Go(func() { sendHeartbeats(a.ctx, child) })
	for a.stopping.Err() == nil {
		paused, unchanged := a.handle.pauseState()
		child.send(toChild{Paused: &paused})
		<-either(a.stopping, unchanged).Done()
	}
	if a.ctx.Err() == nil {
		child.send(toChild{Stop: true})
	}
}

// listenToChild returns how the task ended, or nil if the process died first.
func (a *attempt) listenToChild(child *pipe, out io.Reader) *childExit {
	frozen := time.AfterFunc(childSilence, func() { a.fail(fmt.Errorf("the task's process has not reported for %v", childSilence)) })
	defer frozen.Stop()
	for messages := json.NewDecoder(out); ; frozen.Reset(childSilence) {
		var m fromChild
		switch err := messages.Decode(&m); {
		case err != nil || m.Exit != nil:
			return m.Exit
		case m.Status != nil && m.Stats != nil:
			a.stats.restore(*m.Stats)
			a.memory.reserved.Store(m.Status.MemoryUsed)
			a.Waiting(m.Status.Waiting)
			a.NeedsAdministrator(m.Status.Need)
			a.waits.change(func(all *failureStreaks) { all.ofChild = m.Status.Stall })
			if m.Status.State == Failed { // Some of its tables have stopped.
				a.handle.report(a.ctx, Status{State: Failed, Trace: m.Status.Trace, Final: m.Status.Final})
			} else if m.Status.State != Unassigned {
				a.setState(m.Status.State)
			}
		case m.Topic != "":
			a.handle.useTopic(m.Topic)
		case m.Request != nil:
			a.goroutines.Go(func() { child.send(toChild{Reply: a.serveChildRequest(m.Request)}) })
		case m.Log != nil:
			a.logForChild(m.Log)
		}
	}
}

func (a *attempt) serveChildRequest(request *childRequest) *childReply {
	reply := &childReply{ID: request.ID}
	store, err := a.rt.workerStore()
	if err == nil {
		switch request.Operation {
		case readOffsets:
			reply.Entries, err = store.Read(a.ctx, a.name())
		case writeOffsets:
			err = store.Write(a.ctx, request.Entries)
		case rememberTopics:
			ctx, cancel := context.WithTimeout(a.ctx, topicCreationTimeout)
			defer cancel()
			reply.Topics, err = a.handle.spec.rememberTopics(ctx, request.Topics)
		case askSources:
			reply.Verdict, err = a.handle.spec.askSources(a.ctx, request.Topic)
		case beforeProducer:
			err = callHook(a.stopping, a.handle.spec.BeforeProducer)
		case afterProducer:
			err = callHook(a.stopping, a.handle.spec.AfterProducer)
		}
	}
	if err != nil {
		reply.Error = err.Error()
	}
	return reply
}

func (a *attempt) logForChild(line []byte) {
	fields, _ := position.Decode(line) // slog's JSON handler wrote it, so it is valid.
	var level slog.Level
	_ = level.UnmarshalText(fmt.Append(nil, fields[slog.LevelKey]))
	var attrs []any
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		if name != slog.LevelKey && name != slog.MessageKey && name != slog.TimeKey {
			attrs = append(attrs, name, fields[name])
		}
	}
	a.log.Log(a.ctx, level, fmt.Sprint(fields[slog.MessageKey]), attrs...)
}

// crashOutput keeps the end of a process's output or, if Go reports a crash, the beginning of that report.
type crashOutput struct {
	text    []byte
	crashed bool
}

func (c *crashOutput) Write(p []byte) (int, error) {
	c.text = append(c.text, p...)
	for _, mark := range []string{"panic: ", "fatal error: "} {
		if i := bytes.Index(c.text, []byte(mark)); i >= 0 && !c.crashed {
			c.text, c.crashed = c.text[i:], true
		}
	}
	if excess := len(c.text) - stderrKept; excess > 0 && c.crashed {
		c.text = c.text[:stderrKept]
	} else if excess > 0 {
		_, c.text, _ = bytes.Cut(c.text[excess:], []byte("\n"))
	}
	return len(p), nil
}

// wholeLines leaves out a line that was cut, since half a secret would not be hidden.
func (c *crashOutput) wholeLines() []byte { return c.text[:bytes.LastIndexByte(c.text, '\n')+1] }

func startWithPipes(cmd *exec.Cmd) (io.WriteCloser, io.ReadCloser, error) {
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, nil, err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, nil, err
	}
	return in, out, cmd.Start()
}
