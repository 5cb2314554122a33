// SPDX-License-Identifier: Apache-2.0

// Package connecttest runs connectors against a broker, such as one of package brokertest, and kills them
// at every step of their work. Tasks run in the test's process, on the runtime that workers use.
package connecttest

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/connect"
	"gregor/internal/client/bootstrap"
	"gregor/internal/client/bounded"
	"gregor/internal/client/topics"
	"gregor/internal/service/connect/convert"
	"gregor/internal/service/connect/task"
)

const patience = time.Minute

// Harness runs connectors against a broker for one test, as a worker would. [New] creates a
// Harness. Call its methods from the test's goroutine.
type Harness struct {
	// Worker holds the worker's properties. Change the properties before you call [Harness.Start].
	// By default, the keys and values of records are converted as strings.
	Worker map[string]string

	t       testing.TB
	plugins []connect.Plugin
	client  *kgo.Client
	failure atomic.Pointer[error] // the latest of any connector
}

// New returns a harness that can run the given plugins against the broker at address.
func New(t testing.TB, address string, plugins ...connect.Plugin) *Harness {
	t.Helper()
	cl, err := bounded.NewClient(kgo.SeedBrokers(strings.Split(bootstrap.Canonical(address), ",")...), kgo.ProducerLinger(0),
		kgo.MetadataMinAge(10*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cl.Close)
	return &Harness{t: t, plugins: plugins, client: cl, Worker: map[string]string{
		"bootstrap.servers": address, "key.converter": convert.StringClass, "value.converter": convert.StringClass,
		"offset.storage.partitions": "1", "offset.flush.interval.ms": "50", "offset.flush.timeout.ms": "30000",
		"task.shutdown.graceful.timeout.ms": "30000", "consumer.heartbeat.interval.ms": "100", "gregor.connect.spool.dir": t.TempDir(),
	}}
}

func (h *Harness) check(err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatal(err)
	}
}

// Connector is a running connector with its tasks, as returned by [Harness.Start].
type Connector struct {
	runtime *task.Runtime
	local   *task.Local
	failure atomic.Pointer[error]
}

// Start starts a connector, which is stopped when the test ends. Failed tasks restart after a few milliseconds.
func (h *Harness) Start(properties map[string]string) *Connector {
	h.t.Helper()
	return h.start(properties, nil)
}

func (h *Harness) start(properties connect.Config, intercept func(string, bool) bool) *Connector {
	h.t.Helper()
	out := &testOutput{w: h.t.Output()}
	h.t.Cleanup(out.discard)
	rt, err := task.NewRuntime(task.Options{
		Plugins: h.plugins, Intercept: intercept, Worker: h.Worker, Log: slog.New(slog.NewTextHandler(out, nil)),
	})
	h.check(err)
	const backoff = "gregor.restart.backoff.ms"
	c := &Connector{runtime: rt}
	properties = properties.With(backoff, cmp.Or(properties[backoff], "10"))
	c.local, err = rt.StartLocal(properties, connect.LatestBehaviour(), func(id string, s task.Status) {
		if s.State == task.Failed {
			err := fmt.Errorf("%s: %s", id, s.Trace)
			c.failure.Store(&err)
			h.failure.Store(&err)
		}
	})
	h.check(err)
	h.t.Cleanup(c.Stop)
	return c
}

// Stop stops the connector cleanly: its tasks flush and commit before they are closed.
func (c *Connector) Stop() {
	c.local.Stop()
	c.runtime.Close()
}

// Kill simulates a crash: the connector's tasks are closed without a flush, a commit or an
// acknowledgement.
func (c *Connector) Kill() {
	c.local.Kill()
	c.runtime.Close()
}

// Err returns the latest failure of the connector or of one of its tasks, or nil if nothing has
// failed.
func (c *Connector) Err() error { return *cmp.Or(c.failure.Load(), new(error)) }

// Produce writes one record without a key for each value. If the topic does not exist, Produce
// creates the topic with one partition.
func (h *Harness) Produce(topic string, values ...string) {
	h.t.Helper()
	ctx, cancel := context.WithTimeout(h.t.Context(), patience)
	defer cancel()
	h.check(topics.Ensure(ctx, h.client, topics.Spec{Name: topic, Partitions: 1, Replicas: -1}))
	var records []*kgo.Record
	for _, value := range values {
		records = append(records, &kgo.Record{Topic: topic, Value: []byte(value)})
	}
	h.check(topics.Produce(ctx, h.client, records))
}

// Records returns the committed records of a topic, partition by partition. The result is nil if
// the topic does not exist.
func (h *Harness) Records(topic string) (records []*kgo.Record) {
	h.t.Helper()
	ctx, cancel := context.WithTimeout(h.t.Context(), patience)
	defer cancel()
	if _, err := topics.Describe(ctx, h.client, topic, false); kerr.IsRetriable(err) {
		return nil
	}
	h.check(topics.ScanStable(ctx, h.client, topic, map[int32]int64{}, func(more []*kgo.Record) error {
		records = append(records, more...)
		return nil
	}))
	return records
}

// Values returns the values of a topic's committed records as strings, partition by partition. The
// result is nil if the topic does not exist.
func (h *Harness) Values(topic string) (values []string) {
	h.t.Helper()
	for _, r := range h.Records(topic) {
		values = append(values, string(r.Value))
	}
	return values
}

// Await calls done repeatedly until the result is true, and fails the test if that takes more than
// a minute. The argument what names the awaited condition in the failure message.
func (h *Harness) Await(what string, done func() bool) {
	h.t.Helper()
	for began := time.Now(); !done(); time.Sleep(5*time.Millisecond + time.Since(began)/20) {
		if time.Since(began) > patience {
			h.t.Fatalf("timed out waiting for %s; latest failure: %v", what, *cmp.Or(h.failure.Load(), new(error)))
		}
	}
}

// testOutput drops what closing clients log after their test has ended, which would panic.
type testOutput struct {
	mu sync.Mutex
	w  io.Writer
}

func (o *testOutput) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.w.Write(p)
}

func (o *testOutput) discard() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.w = io.Discard
}
