// SPDX-License-Identifier: Apache-2.0

package java

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"strings"
	"time"

	"gregor/internal/base/wait"
	"gregor/internal/service/connect/java/child"
	"gregor/internal/service/connect/plugindir"
	"gregor/internal/service/connect/store"
)

const (
	startLimit   = 10 * time.Minute // until the first response
	silenceLimit = time.Minute      // between later ones
	stampTicks   = 5
)

// watch observes one child on the supervisor's goroutine.
type watch struct {
	*supervisor
	launch  launch
	process *child.Process
	output  *child.Output

	began, responded time.Time
	stamp            string // of the installed files when they were last verified
	damage, unloaded error
}

// run returns nil if the child is to be stopped, and otherwise why it has failed.
func (w *watch) run(parent context.Context) error {
	ctx, cancel := context.WithCancel(parent)
	defer cancel()
	go func() {
		<-w.process.Ended()
		cancel()
	}()

	for ticks := 1; wait.Sleep(ctx, w.tick) == nil; ticks++ {
		planned, planErr := w.planLaunch()
		if _, unfit := errors.AsType[unfitError](planErr); unfit || (planErr == nil && !planned.equal(w.launch)) {
			w.log.Info("stopping the Java worker, because its plug-ins or settings have changed")
			return nil
		}

		w.next.Lacks = planned.missing
		if ticks%stampTicks == 0 {
			w.verifyChangedFiles()
		}
		if err := w.checkHealth(ctx, planErr); err != nil {
			return err
		}
	}

	if parent.Err() == nil {
		return explainEnd(w.process.Exit(), w.output.LastWords())
	}
	return nil
}

// checkHealth updates the report, and fails if the child hangs. One that responds is left alone, since it may only be
// waiting for the brokers.
func (w *watch) checkHealth(ctx context.Context, planErr error) error {
	err := w.probe(ctx)
	w.next.Warning = ""
	if warning := errors.Join(planErr, w.damage, w.unloaded, missing(w.next.Lacks).err()); warning != nil {
		w.next.Warning = strings.ReplaceAll(warning.Error(), "\n", "; ")
	}

	switch {
	case ctx.Err() != nil:
	case err == nil:
		if time.Since(w.began) > stableAfter {
			w.failures, w.next.Crash = 0, ""
		}
		w.set(store.JavaReady, "")
	case w.responded.IsZero() && time.Since(w.began) > startLimit, !w.responded.IsZero() && time.Since(w.responded) > silenceLimit:
		return errors.New("it did not respond, and was killed. It is started again; if it lacks memory, raise -Xmx in " + optionsSetting)
	case w.next.Loaded != nil:
		w.set(store.JavaFailed, fmt.Sprintf("it is not healthy, so the state of its tasks is unknown (%v). See the worker's log", err))
	case time.Since(w.began) > 2*silenceLimit:
		w.set(store.JavaFailed, fmt.Sprintf("it does not finish starting (%v). See the worker's log, and check %s", err, loginSetting))
	}
	return nil //nolint:nilerr // The report has a failed probe, and the caller sees the end of ctx.
}

func (w *watch) probe(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()

	own := worker{w.herder.WorkerID, w.next}
	health, err := w.send(ctx, own, Request{Method: http.MethodGet, Path: "/health"})
	if err != nil {
		return errors.New("it does not respond") // The error has a port of its own each time, and would fill the config topic.
	}
	w.responded = time.Now()
	if err := refusalIn(health); err != nil || w.next.Loaded != nil {
		return err
	}

	listed, err := w.send(ctx, own, Request{Method: http.MethodGet, Path: "/connector-plugins?connectorsOnly=false"})
	if err != nil {
		return errors.New("it does not list its plug-ins")
	}
	if err := decode(listed, &w.next.Loaded); err != nil {
		return err
	}
	w.unloaded = checkLoaded(w.next, w.output.Errors(""))
	return nil
}

func checkLoaded(report store.JavaReport, logged []string) error {
	for _, p := range report.Plugins {
		for _, c := range p.Classes {
			if !classes(report.Loaded).has(c.Class) {
				return fmt.Errorf("it could not load the class %s (%s). Install a version of the plug-in %s that is complete and runs on Java %s",
					c.Class, cmp.Or(strings.Join(logged, "; "), "it has logged no error"), p.Name, report.Java)
			}
		}
	}
	return nil
}

func (w *watch) verifyChangedFiles() {
	if stamp := stampOf(w.launch.dir); stamp != w.stamp {
		w.stamp = stamp
		w.damage = w.launch.dir.Verify()
	}
}

// stampOf changes with the name, size or time of any file. Verify reports what cannot be read.
func stampOf(d plugindir.Directory) string {
	sum := sha256.New()
	for _, p := range append([]plugindir.Plugin{d.Worker}, d.Plugins...) {
		files := os.DirFS(p.Path)
		_ = fs.WalkDir(files, ".", func(name string, _ fs.DirEntry, _ error) error {
			if info, err := fs.Stat(files, name); err == nil {
				fmt.Fprintln(sum, name, info.Size(), info.ModTime().UnixNano())
			}
			return nil
		})
	}
	return string(sum.Sum(nil))
}
