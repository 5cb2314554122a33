// SPDX-License-Identifier: Apache-2.0

package task_test

import (
	"fmt"
	"io"
	"log/slog"
	"maps"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"gregor/broker/brokertest"
	"gregor/connect/connecttest"
	"gregor/internal/service/connect/task"
	"gregor/internal/testing/await"
)

func TestMain(m *testing.M) {
	if len(os.Args) == 2 && os.Args[1] == "child" {
		if err := task.ServeChild((&fixture{out: new(list)}).plugins()); err != nil {
			fmt.Fprintln(os.Stderr, err)
		}
		return
	}
	await.RaiseParallel()
	m.Run()
}

// fixture is a broker and a runtime with the test connectors.
type fixture struct {
	*connecttest.Harness
	t       *testing.T
	broker  *brokertest.Broker
	options task.Options
	rt      func() *task.Runtime
	out     *list // what the sink flushed, or the source was told
	log     list
	traces  list
	down    atomic.Bool // the sink's target
}

func newFixture(t *testing.T, worker ...string) *fixture {
	t.Parallel()
	f := &fixture{t: t, out: new(list), broker: brokertest.Start(t, brokertest.Log(io.Discard),
		brokertest.Override("offsets.topic.num.partitions=1"), brokertest.Override("transaction.state.log.num.partitions=1"))}
	f.Harness = connecttest.New(t, f.broker.Addr(), f.plugins()...)
	maps.Copy(f.Worker, properties(worker...))
	f.options = task.Options{
		Plugins: f.plugins(), Worker: f.Worker, ChildCommand: []string{os.Args[0], "child"},
		Log: slog.New(slog.NewTextHandler(&f.log, nil)),
	}
	f.rt = sync.OnceValue(func() *task.Runtime {
		rt, err := task.NewRuntime(f.options)
		f.check(err)
		t.Cleanup(rt.Close)
		return rt
	})
	t.Cleanup(func() { t.Logf("%.4000s", &f.log) })
	return f
}

func properties(pairs ...string) map[string]string {
	p := map[string]string{}
	for pair := range strings.FieldsSeq(strings.Join(pairs, " ")) {
		name, value, _ := strings.Cut(pair, "=")
		p[name] = value
	}
	return p
}

const (
	source   = "name=c connector.class=words topic=t gregor.restart.backoff.ms=10"
	sink     = "name=c connector.class=list topics=t gregor.restart.backoff.ms=10"
	tolerant = "errors.tolerance=all errors.deadletterqueue.topic.name=dead"
	numeric  = "transforms=n transforms.n.type=org.apache.kafka.connect.transforms.Cast$Value transforms.n.spec=int32"
	once     = "exactly.once.support=required"
	stubborn = "gregor.restart.bad.record=true"
	halted   = "does not restart by itself"
)

func (f *fixture) start(pairs ...string) *task.Handle { return f.startSpec(task.Spec{}, pairs...) }

func (f *fixture) startSpec(spec task.Spec, pairs ...string) *task.Handle {
	spec.Config = properties(pairs...)
	spec.Connector, spec.OnStatus = spec.Config["name"], func(s task.Status) { f.traces.add(s.State + " " + s.Trace) }
	h := f.rt().StartTask(spec)
	f.t.Cleanup(h.Kill)
	return h
}

// finish runs a source to its end.
func (f *fixture) finish(pairs ...string) {
	f.t.Helper()
	h := f.start(append(pairs, "finite=true")...)
	f.Await("the end of the source", func() bool { return h.Status().Done })
	h.Stop()
}

func (f *fixture) check(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *fixture) equal(got any, want string) {
	f.t.Helper()
	if fmt.Sprint(got) != want {
		f.t.Errorf("got %.500s, want %s", fmt.Sprint(got), want)
	}
}

func (f *fixture) awaitText(l *list, text string) {
	f.t.Helper()
	f.Await(text, func() bool { return strings.Contains(l.String(), text) })
}

func (f *fixture) awaitState(h *task.Handle, state string) {
	f.t.Helper()
	f.Await(state, func() bool { return h.Status().State == state })
}

func (f *fixture) awaitRecords(h *task.Handle, n int64) {
	f.t.Helper()
	f.Await("records", func() bool { return h.Status().Records >= n })
}

func (f *fixture) offsets(pairs ...string) (offsets []map[string]any) {
	f.t.Helper()
	positions, err := f.rt().Offsets(f.t.Context(), "c", properties(pairs...))
	f.check(err)
	for _, p := range positions {
		offsets = append(offsets, p.Offset)
	}
	return offsets
}

func (f *fixture) deadLetterHeaders(name string) (values []string) {
	for _, r := range f.Records("dead") {
		for _, h := range r.Headers {
			if h.Key == "__connect.errors."+name {
				values = append(values, string(h.Value))
			}
		}
	}
	return values
}

func (f *fixture) replay(o task.ReplayOptions, pairs ...string) task.ReplayResult {
	f.t.Helper()
	result, err := f.rt().Replay(f.t.Context(), properties(pairs...), o)
	f.check(err)
	return result
}
