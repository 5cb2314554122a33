// SPDX-License-Identifier: Apache-2.0

package task

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"syscall"
	"time"

	"gregor/connect"
	"gregor/internal/base/bytesize"
	"gregor/internal/base/memory"
	"gregor/internal/service/connect/offsets"
	"gregor/internal/service/connect/tablesink"
)

const (
	reportInterval = 500 * time.Millisecond
	// minChildMemory leaves room for the Go runtime and the clients, however small the budget.
	minChildMemory = 64 << 20
)

// child is the process that runs one attempt of an isolated task.
type child struct {
	pipe
	handle   *Handle
	reportMu sync.Mutex // keeps an older status from overtaking a newer one

	requestMu sync.Mutex // one request at a time
	requests  int
	replies   chan *childReply
}

// ServeChild runs the task that a worker sends on standard input. It takes over the process: its standard output,
// signals and memory limit. The caller exits when it returns.
func ServeChild(plugins []connect.Plugin) error {
	messages := json.NewDecoder(os.Stdin)
	var start childStart
	if err := messages.Decode(&start); err != nil || start.Protocol == 0 {
		return errors.New("this command is for workers, which send a task on standard input; see gregor connect run")
	} else if start.Protocol != childProtocol {
		return errors.New("the program was replaced by another version; restart the worker")
	}
	c := &child{pipe: pipe{out: os.Stdout}, replies: make(chan *childReply, 4)}
	os.Stdout = os.Stderr                        // What a driver prints must not look like a message.
	signal.Ignore(os.Interrupt, syscall.SIGTERM) // These reach the whole group, and the worker stops its tasks in order.
	start.Options.Plugins = plugins
	if err := c.prepare(&start); err != nil {
		return err
	}
	orphaned, ended := make(chan struct{}), make(chan error, 1)
	go func() {
		defer close(orphaned)
		c.obey(messages, leaveFrozenWorker)
	}()
	go func() { ended <- c.handle.runAttempt(runLimited) }()
	for tick := time.Tick(reportInterval); ; {
		select {
		case <-tick:
			c.report()
			c.handle.ResetTopics() // The worker knows which are new.
		case err := <-ended:
			c.report()
			c.send(fromChild{Exit: &childExit{
				Error: err.Error(), Permanent: isPermanent(err), Done: errors.Is(err, connect.ErrDone),
				Interrupted:   c.handle.stopping.Err() != nil && isInterruption(err),
				RecordFailure: isRecordFailure(err), Recurring: isRecurring(err), Letters: c.handle.letters.all(),
				ReadAgain: errors.Is(err, tablesink.ErrReadAgain), TableRetry: errors.As(err, new(tableRetry)),
			}})
			return nil
		case <-orphaned:
			return errors.New("the worker is gone")
		}
	}
}

func (c *child) prepare(start *childStart) error {
	logging := &slog.HandlerOptions{ReplaceAttr: func(_ []string, attr slog.Attr) slog.Attr {
		if attr.Value.Kind() == slog.KindDuration {
			return slog.String(attr.Key, attr.Value.String())
		}
		return attr
	}}
	if start.Debug {
		logging.Level = slog.LevelDebug
	}
	start.Options.Log = slog.New(slog.NewJSONHandler(childLog{&c.pipe}, logging))
	start.useRelays()
	if start.MemoryLimit > 0 {
		memory.SetProcess(memory.New(start.MemoryLimit))
	}
	rt, err := NewRuntime(start.Options)
	if err != nil {
		return err
	}
	rt.store = c
	spec := start.Spec
	spec.OnStatus = func(Status) { c.report() }
	spec.OnTopic = func(topic string) { c.send(fromChild{Topic: topic}) }
	spec.UsedTopics = func() []string { return start.UsedTopics }
	spec.RememberTopics = c.rememberTopics
	spec.AskSources = c.askSources
	spec.BeforeProducer = c.hook(beforeProducer)
	spec.AfterProducer = c.hook(afterProducer)
	c.handle = rt.newHandle(spec, start.Options.Log)
	c.handle.stats.restore(start.Stats)
	c.handle.letters.restore(start.Letters)
	return nil
}

// runLimited has the collector aim at four times the budget, and ends the process at twice that. A default that was scaled down
// lowers only the collector's aim, to half of the worker's memory.
func runLimited(a *attempt) error {
	limit := max(4*a.memory.hardLimit(), minChildMemory)
	ofWorker := memory.Process().Limit()
	debug.SetMemoryLimit(min(limit, max(4*a.memory.limit, minChildMemory, ofWorker/2)))
	memory.SetProcess(memory.New(min(2*limit, ofWorker))) // Its consumers decompress within this.
	go func() {
		samples := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
		for range time.Tick(100 * time.Millisecond) {
			metrics.Read(samples)
			if used := int64(samples[0].Value.Uint64() - samples[1].Value.Uint64()); used > 2*limit {
				fmt.Fprintf(os.Stderr, "out of memory: the task uses %s, and %s allows its process %s\n", bytesize.Text(used), taskMemory, bytesize.Text(2*limit))
				os.Exit(1)
			}
		}
	}()
	return runTask(a)
}

// obey calls frozen when the worker's heartbeats cease.
func (c *child) obey(messages *json.Decoder, frozen func()) {
	silence := time.AfterFunc(workerSilence, frozen)
	defer silence.Stop()

	for {
		var m toChild
		switch err := messages.Decode(&m); {
		case err != nil:
			return
		case m.Alive:
			silence.Reset(workerSilence)
		case m.Paused != nil:
			c.handle.SetPaused(*m.Paused)
		case m.Stop:
			c.handle.stop(errStopped)
		case m.Reply != nil:
			c.replies <- m.Reply
		}
	}
}

func (c *child) report() {
	c.reportMu.Lock()
	defer c.reportMu.Unlock()
	c.send(fromChild{Status: new(c.handle.Status()), Stats: new(c.handle.stats.snapshot())})
}

func (c *child) request(ctx context.Context, r childRequest) (childReply, error) {
	c.requestMu.Lock()
	defer c.requestMu.Unlock()
	c.requests++
	r.ID = c.requests
	c.send(fromChild{Request: &r})
	for {
		select {
		case <-ctx.Done():
			return childReply{}, ctx.Err()
		case reply := <-c.replies:
			if reply.ID != c.requests {
				continue
			}
			if reply.Error != "" {
				return childReply{}, errors.New(reply.Error)
			}
			return *reply, nil
		}
	}
}

func (c *child) hook(operation string) func(context.Context) error {
	return func(ctx context.Context) error {
		_, err := c.request(ctx, childRequest{Operation: operation})
		return err
	}
}

// rememberTopics ignores the caller's deadline, because the replies to abandoned requests would pile up. The worker has a deadline too.
func (c *child) rememberTopics(_ context.Context, added []string) ([]string, error) {
	reply, err := c.request(c.handle.stopping, childRequest{Operation: rememberTopics, Topics: added})
	return reply.Topics, err
}

// askSources ignores the caller's deadline too. The worker answers from its memory.
func (c *child) askSources(ctx context.Context, topic string) (tablesink.Verdict, error) {
	reply, err := c.request(context.WithoutCancel(ctx), childRequest{Operation: askSources, Topic: topic})
	return reply.Verdict, err
}

// Read implements offsets.Store with the worker's store.
func (c *child) Read(ctx context.Context, _ string) ([]offsets.Entry, error) {
	reply, err := c.request(ctx, childRequest{Operation: readOffsets})
	return reply.Entries, err
}

// Write implements offsets.Store with the worker's store.
func (c *child) Write(ctx context.Context, entries []offsets.Entry) error {
	_, err := c.request(ctx, childRequest{Operation: writeOffsets, Entries: entries})
	return err
}

type childLog struct{ *pipe }

func (l childLog) Write(line []byte) (int, error) {
	l.send(fromChild{Log: line})
	return len(line), nil
}
