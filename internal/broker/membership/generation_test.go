// SPDX-License-Identifier: Apache-2.0

package membership

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/meta/plan"
)

type directories struct {
	progress, generation atomic.Int64
	full                 atomic.Bool
}

func (d *directories) Progress() int64 { return d.progress.Load() }

func (d *directories) RaiseGeneration(*meta.Broker) (int64, error) {
	if d.full.Load() {
		return 0, errors.New("no space")
	}
	return d.generation.Add(1), nil
}

func TestGenerationsAreReportedOnceWritten(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBroker()
		img, _, err := meta.Empty().With([]meta.Record{
			meta.BrokerRecord{Broker: meta.Broker{ID: 1}}, meta.BrokerRecord{Broker: meta.Broker{ID: 2}},
		})
		if err != nil {
			t.Fatal(err)
		}
		b.image.Store(img)
		var reported atomic.Int64
		m, dirs := New(b.Config), &directories{}
		m.Start(&controller{heartbeat: func(r plan.HeartbeatRequest) (plan.HeartbeatReply, error) {
			reported.Store(r.Generation)
			return obliging(r)
		}}, true)
		m.StartGenerations(dirs)
		for _, step := range []struct {
			name   string
			change func()
			want   int64
		}{
			{"after the start", func() {}, 1},
			{"while idle", func() {}, 1},
			{"after an append", func() { dirs.progress.Add(1) }, 2},
			{"while it cannot be written", func() { dirs.full.Store(true); dirs.progress.Add(1) }, 2},
			{"once it can", func() { dirs.full.Store(false) }, 3},
			{"at the shutdown", func() { m.ControlledShutdown(t.Context()) }, 4},
		} {
			step.change()
			time.Sleep(generationInterval + time.Second)
			if got := reported.Load(); got != step.want {
				t.Errorf("%s: generation %d is reported, want %d", step.name, got, step.want)
			}
		}
	})
}
