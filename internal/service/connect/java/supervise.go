// SPDX-License-Identifier: Apache-2.0

package java

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"reflect"
	"slices"
	"strings"
	"time"

	"gregor/internal/base/memory"
	"gregor/internal/base/wait"
	"gregor/internal/service/connect/java/child"
	"gregor/internal/service/connect/jvm"
	"gregor/internal/service/connect/store"
	"gregor/internal/service/sizing"
)

// A child starts once the files match their sums. It is ready when /health says so, and has then logged in and
// joined its group. Its list of plug-ins shows which classes failed to load. The pause after a failure doubles
// up to a minute. A child that answers with errors is not killed, since it may be waiting for the brokers. It
// stops before the herder, and so before the broker.

const (
	isStarting = "it is starting"
	// stableAfter is how long a child must run for the crashes before it to be forgotten.
	stableAfter = 5 * time.Minute
	// stopMargin is what a stopping child gets on top of its tasks' time.
	stopMargin = 10 * time.Second
)

var errNoPlugins = errors.New("no plug-in is installed")

// supervisor keeps one child running. Its goroutine owns it, and is the only one to store Runtime.report.
type supervisor struct {
	*Runtime
	next     store.JavaReport // becomes the report with each call of set
	failures int              // in a row
}

func (r *Runtime) supervise(ctx context.Context) {
	s := &supervisor{Runtime: r}
	for ctx.Err() == nil {
		l, err := r.planLaunch()
		s.next.Plugins = pluginsOf(l.dir)
		s.next.Lacks = l.missing
		switch {
		case errors.Is(err, errNoPlugins):
			s.next = store.JavaReport{}
			s.set(store.JavaAbsent, err.Error())
		case err != nil:
			s.set(store.JavaFailed, err.Error())
		default:
			s.attempt(ctx, l)
		}
		_ = wait.Sleep(ctx, r.tick)
	}
}

func (s *supervisor) set(state store.JavaState, problem string) {
	last := s.report.Load()
	s.next.State, s.next.Problem = state, problem
	if reflect.DeepEqual(last, s.next) {
		return
	}
	s.report.Store(s.next)

	switch {
	case state == store.JavaFailed && problem != last.Problem:
		s.log.Error("Java connectors cannot run on this worker", "reason", problem)
	case state == store.JavaReady && last.State != state:
		s.log.Info("the Java worker is ready", "address", s.next.Address)
	}
	if s.next.Warning != "" && s.next.Warning != last.Warning {
		s.log.Warn("the Java worker has a problem", "reason", s.next.Warning)
	}
}

// attempt runs one child, and pauses after its failure.
func (s *supervisor) attempt(ctx context.Context, l launch) {
	if s.failures == 0 && s.next.State != store.JavaStarting {
		s.set(store.JavaStarting, isStarting)
	}
	if err := s.checkGroup(ctx, l); err != nil {
		s.set(store.JavaStarting, "it cannot start yet: "+err.Error())
		return
	}

	err := s.run(ctx, l)
	s.next.Loaded, s.next.Warning = nil, ""
	if err == nil || ctx.Err() != nil {
		s.failures = 0
		return
	}
	s.failures++
	s.set(store.JavaFailed, err.Error())

	// A repaired installation or login ends the pause.
	until := time.Now().Add(wait.Backoff{First: s.tick, Longest: 60 * s.tick}.Delay(s.failures))
	for time.Now().Before(until) && wait.Sleep(ctx, s.tick) == nil {
		if planned, _ := s.planLaunch(); !planned.equal(l) {
			s.failures, s.next.Crash = 0, ""
			return
		}
	}
}

func (s *supervisor) checkGroup(ctx context.Context, l launch) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()

	if err := s.herder.AwaitMember(ctx); err != nil {
		return err
	}
	if _, err := s.awaitTopics(ctx); err != nil {
		return err
	}
	if l.authority.Key == nil {
		return errors.New("the group's leader has not made the key for its port. All workers of the group must be Gregor's")
	}
	return nil
}

// run returns when its child has ended; nil if that was intended.
func (s *supervisor) run(ctx context.Context, l launch) error {
	java, err := jvm.Find(ctx, s.settings.String(homeSetting))
	s.next.Java = java.Version
	if err != nil {
		return err
	}
	stamp := stampOf(l.dir)
	if err := l.dir.Verify(); err != nil {
		return err
	}

	cluster, err := s.herder.ClusterID(ctx)
	if err != nil {
		return err
	}
	port, err := s.choosePort(ctx)
	if err != nil {
		return err
	}
	arguments, err := s.prepare(l, s.filesDir(cluster), port)
	if err != nil {
		return err
	}
	defer os.RemoveAll(s.filesDir(cluster))

	advertised, _ := s.hosts()
	s.next.Address = net.JoinHostPort(advertised, port)
	s.next.Values = l.valueNames()
	s.next.Stale = s.topics.Load().statuses.Load().leftBy(s.next.Address)
	s.set(store.JavaStarting, isStarting)

	output := &child.Output{Log: s.log, Hide: s.hider(l.properties)}
	s.output.Store(output)
	command := slices.Concat([]string{java.Path}, accessOptions(java.Release), arguments)
	process, err := child.Start(command, environmentOf(s.settings, os.Environ(), l.values), output)
	if err != nil {
		return fmt.Errorf("cannot start Java: %w", err)
	}
	s.log.Info("started the Java worker", "pid", process.ID(), "java", java.Version, "plugins", l.dir.Path)

	defer sizing.CountProcess(memory.Java, process.ID())()

	w := &watch{supervisor: s, launch: l, process: process, output: output, stamp: stamp, began: time.Now()}
	if err := w.run(ctx); err != nil {
		process.Stop(0)
		s.next.Crash = err.Error()
		return err
	}
	s.set(store.JavaStarting, "it is being restarted")
	process.Stop(s.settings.Millis("task.shutdown.graceful.timeout.ms") + stopMargin)
	return nil
}

// explainEnd gives the cause of a child's end, and the next step.
func explainEnd(exit, lastWords string) error {
	advice := "It is started again; the worker's log has its output"
	switch {
	case exit == "signal: killed":
		lastWords = "" // They have nothing to do with it.
		advice = "It is started again. If nobody has killed it, give its machine or container more memory"
	case strings.Contains(lastWords, "OutOfMemoryError"):
		advice = "Give it more memory, as with " + optionsSetting + "=-Xmx2g, or stop the connector that needs it"
	case strings.Contains(lastWords, "AuthenticationException"), strings.Contains(lastWords, "CertPath"):
		advice = "Check its login (" + loginSetting + ")"
	case strings.Contains(lastWords, "AuthorizationException"):
		advice = "Give its user the permissions that docs/guide/connect/java.md lists"
	case strings.Contains(lastWords, "Java Virtual Machine"), strings.Contains(lastWords, "initialization of VM"):
		advice = "Check " + optionsSetting
	}
	return fmt.Errorf("it has ended (%s). %s", strings.TrimSuffix(exit+"; "+lastWords, "; "), advice)
}
