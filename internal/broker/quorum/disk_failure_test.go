// SPDX-License-Identifier: Apache-2.0

package quorum

import (
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/broker/meta/controller"
	"gregor/internal/broker/storage"
)

// TestFullDisk: appends that meet a full disk are tried again until there is
// room; who waits is answered meanwhile.
func TestFullDisk(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newRig()
		var full atomic.Bool
		r.log.fail = func(op string) error {
			if full.Load() && op == "append" {
				return fmt.Errorf("x: %w", storage.ErrNoSpace)
			}
			return nil
		}
		stalls := make(chan time.Duration, 10)
		r.cfg.Events.Stalled = func(d time.Duration) { stalls <- d }
		if err := r.open(); err != nil {
			t.Fatal(err)
		}
		if err := r.set(t.Context(), "before"); err != nil {
			t.Fatal(err)
		}
		full.Store(true)
		began := time.Now()
		if err := r.set(t.Context(), "full"); !errors.Is(err, controller.ErrUnknown) {
			t.Fatalf("on a full disk: %v", err)
		}
		if d := time.Since(began); d > 3*time.Second {
			t.Errorf("the answer took %v", d)
		}
		if len(stalls) != 1 || r.node.Status().Leading {
			t.Errorf("%d stalls told, status %+v", len(stalls), r.node.Status())
		}
		if r.node.Image().Feature("before") != 1 {
			t.Error("what is committed is not served")
		}
		full.Store(false)
		if err := r.eventually(t, "after"); err != nil {
			t.Fatal(err)
		}
		if r.node.Image().Feature("full") != 1 {
			t.Error("the entry that met the full disk is gone, though Raft had taken it")
		}
		if err := r.close(); err != nil {
			t.Fatal(err)
		}
	})
}

// eventually repeats a change while its outcome is unknown.
func (r *rig) eventually(t *testing.T, name string) error {
	for range 100 {
		err := r.set(t.Context(), name)
		if !errors.Is(err, controller.ErrUnknown) {
			return err
		}
		time.Sleep(50 * time.Millisecond)
	}
	return errors.New("never")
}

// TestFailedDisk: a failed flush ends the node, and everybody is answered.
func TestFailedDisk(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newRig()
		var bad atomic.Bool
		r.log.fail = func(op string) error {
			if bad.Load() && op == "flush" {
				return storage.ErrDirFailed
			}
			return nil
		}
		var told error
		r.cfg.Events.Failed = func(err error) { told = err }
		if err := r.open(); err != nil {
			t.Fatal(err)
		}
		if err := r.set(t.Context(), "before"); err != nil {
			t.Fatal(err)
		}
		bad.Store(true)
		if err := r.set(t.Context(), "x"); !errors.Is(err, controller.ErrUnknown) {
			t.Errorf("the change under way: %v", err)
		}
		if err := r.set(t.Context(), "y"); !errors.Is(err, controller.ErrNotController) {
			t.Errorf("the change after: %v", err)
		}
		if err := r.close(); !errors.Is(err, storage.ErrDirFailed) || !errors.Is(told, storage.ErrDirFailed) {
			t.Errorf("closed with %v, told %v", err, told)
		}
	})
}
