// SPDX-License-Identifier: Apache-2.0

package java

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"gregor/internal/service/connect/herder"
	"gregor/internal/service/connect/store"
)

// This file has what the workers know of each other's children.

// members are the workers in Gregor's group. A report counts only while its worker is one.
type members struct {
	ids []string
	err error // why they have been unknown for longer than a session
	at  time.Time
}

func (r *Runtime) watchMembers(ctx context.Context) error {
	ids, err := r.herder.Members(ctx)
	if err == nil {
		r.members.Store(members{ids: ids, at: time.Now()})
	} else if time.Since(r.members.Load().at) > r.settings.Millis("session.timeout.ms") {
		r.members.Store(members{err: err})
	}
	return err
}

func (r *Runtime) publish(ctx context.Context) error {
	id, own := r.herder.WorkerID, r.report.Load()
	if bytes.Equal(own.Record(id).Value, r.herder.Snapshot().Java.Reports[id].Record(id).Value) {
		return nil
	}
	return r.herder.ReportJava(ctx, own)
}

// worker is a living worker. Its report is empty if it has published none.
type worker struct {
	id string
	store.JavaReport
}

// trouble says why the child is not ready.
func (w worker) trouble() string {
	text := "The Java worker of " + w.id + " is not ready: " + w.Problem
	if w.Crash != "" && w.Crash != w.Problem {
		text += ". Before that, " + w.Crash
	}
	return text
}

func (w worker) hasFailed() bool {
	return w.State == store.JavaFailed || (w.State == store.JavaStarting && w.Crash != "")
}

// workers begins with this one.
type workers []worker

func (r *Runtime) workers() workers {
	reports := r.herder.Snapshot().Java.Reports
	all := workers{{r.herder.WorkerID, r.report.Load()}}

	m := r.members.Load()
	if m.at.IsZero() && m.err == nil {
		m.ids = slices.Sorted(maps.Keys(reports)) // The group has not been described yet.
	}
	for _, id := range m.ids {
		if id != r.herder.WorkerID {
			all = append(all, worker{id, reports[id]})
		}
	}
	return all
}

func (all workers) in(state store.JavaState) workers {
	return slices.DeleteFunc(slices.Clone(all), func(w worker) bool { return w.State != state })
}

// trouble says why no child is ready.
func (all workers) trouble() string {
	var reasons []string
	for _, w := range slices.Concat(all.in(store.JavaFailed), all.in(store.JavaStarting)) {
		reasons = append(reasons, w.trouble())
	}
	return cmp.Or(strings.Join(reasons, "\n"), "No worker has a Java plug-in. Add one with gregor connect install")
}

// clientValues returns the names that defaults can refer to. The leader may have no child, and so no login, itself.
func (all workers) clientValues() []string {
	if ready := all.in(store.JavaReady); len(ready) > 0 {
		return ready[0].Values
	}
	return nil
}

// How long a request waits for an obstacle to go away.
const (
	startPatience = 60 * time.Second
	reportTicks   = 6 // A worker notices an installation and publishes it within so many.
)

// errStarting marks the obstacles that a child's start removes.
var errStarting = errors.New("try again later")

// checkAllReport finds a worker that knows nothing of Java connectors, such as Kafka's. As the leader, it would deny that they exist.
func (all workers) checkAllReport() error {
	for _, w := range all {
		if w.State == "" {
			return herder.Errorf(http.StatusConflict, "The worker %s does not tell which Java plug-ins it has. "+
				"All workers of the group must be Gregor's before a Java connector is saved or deleted", w.id)
		}
	}
	return nil
}

// checkCanRun returns why a connector with these classes cannot be saved now.
func (all workers) checkCanRun(needs []string) error {
	if err := all.checkAllReport(); err != nil {
		return err
	}
	for _, w := range all {
		for _, class := range needs {
			if len(w.Plugins) > 0 && !classesOf(w.Plugins).has(class) {
				return w.lacks(class)
			}
			if w.State == store.JavaReady && !classes(w.Loaded).has(class) {
				return herder.Errorf(http.StatusBadRequest, "The Java worker of %s lacks the class %s: %s", w.id, class, w.Warning)
			}
		}
	}

	if len(all.in(store.JavaReady)) > 0 {
		return nil
	}
	err := herder.Errorf(http.StatusServiceUnavailable, "%s", all.trouble())
	if len(all.in(store.JavaStarting)) > 0 {
		return fmt.Errorf("%w; %w", err, errStarting)
	}
	return err
}

func (w worker) lacks(class string) error {
	err := herder.Errorf(http.StatusBadRequest, "The worker %s lacks the class %s, and could get any task. Run %s there",
		w.id, class, installCommand(class))
	if w.State == store.JavaStarting {
		return fmt.Errorf("%w, or %w", err, errStarting) // It may be stopping in order to load that class.
	}
	return err
}

// installedClasses returns those of all living workers. It reads this one's directory, to see what was just installed.
func (r *Runtime) installedClasses() classes {
	d, _ := r.installed() // The supervisor reports an error.
	all := classesOf(pluginsOf(d))
	for _, w := range r.workers() {
		all = append(all, classesOf(w.Plugins)...)
	}
	return all
}

// Classes returns the classes of all installed plug-ins, each once.
func (r *Runtime) Classes() []store.JavaClass {
	all := r.installedClasses()
	slices.SortFunc(all, func(a, b store.JavaClass) int {
		return cmp.Or(cmp.Compare(a.Class, b.Class), cmp.Compare(a.Type, b.Type), cmp.Compare(a.Version, b.Version))
	})
	return slices.Compact(all)
}

// Has reports whether a worker has installed a class, which may be given by an alias. It fails if that is unknown.
func (r *Runtime) Has(ctx context.Context, class string) (bool, error) {
	if r.installedClasses().has(class) {
		return true, nil
	}

	r.herder.Refresh(ctx)
	if r.installedClasses().has(class) {
		return true, nil
	}
	if _, err := r.installed(); err != nil {
		return false, herder.Errorf(http.StatusServiceUnavailable, "%.200s is not built in, and the Java plug-ins are unknown: %v", class, err)
	}
	return false, nil
}
