// SPDX-License-Identifier: Apache-2.0

package node

import (
	"errors"
	"runtime"
	"testing"
	"testing/synctest"

	"gregor/internal/base/vfs"
	"gregor/internal/config"
	"gregor/internal/testing/sim/vnet"
)

// synctest fails the test if a goroutine is left, and the second start fails if a port or a directory is still held.
//
// The test is not parallel. The metrics of memory ask the coordinators of every node in the process, and Go ends a program in which
// such a request crosses the border of a synctest bubble.
func TestCloseAfterEachPhaseReleasesEverything(t *testing.T) {
	settings, err := config.Load(config.Options{SingleNode: true, Overrides: []string{
		"listeners=PLAINTEXT://10.0.0.1:9092", "log.dirs=/data", "gregor.http.listener=none",
	}})
	if err != nil {
		t.Fatal(err)
	}
	for last, p := range New(Config{Settings: settings}).phases() {
		t.Run(p.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				host := vnet.New(1).Host("10.0.0.1")
				cfg := Config{Settings: settings, FS: vfs.NewMem(), Listen: host.Listen, Dial: host.Dial}
				first := New(cfg)
				for _, step := range first.phases()[:last+1] {
					if err := step.run(t.Context()); err != nil {
						t.Fatalf("%s: %v", step.name, err)
					}
				}
				if _, err := first.registry.Gather(); err != nil {
					t.Errorf("gather the metrics of the starting node: %v", err)
				}
				if err := first.Close(cancelled()); err != nil {
					t.Fatalf("close the starting node: %v", err)
				}
				if err := first.Err(); err != nil {
					t.Errorf("closing the node counted as a failure: %v", err)
				}
				second := New(cfg)
				if err := second.Start(t.Context()); err != nil {
					t.Fatalf("start again: %v", err)
				}
				second.Kill()
			})
		})
	}
}

// Programs may call Err at any time, without waiting for Failed. The race detector checks that this is safe.
func TestErrMayBeCalledWhileTheNodeFails(t *testing.T) {
	t.Parallel()
	n := &Node{state: newLifecycle()}
	reason := errors.New("the disk is gone")
	go n.state.fail(reason)
	for n.Err() == nil {
		runtime.Gosched()
	}

	select {
	case <-n.Failed():
	default:
		t.Error("Err has a reason, but Failed is still open")
	}
	if !errors.Is(n.Err(), reason) {
		t.Errorf("Err is %v, want %v", n.Err(), reason)
	}
}
