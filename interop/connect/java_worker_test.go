//go:build interop

// SPDX-License-Identifier: Apache-2.0

package connect

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/internal/testing/await"
	"gregor/interop/fixture"
)

// worker is a Kafka Connect worker in distributed mode.
type worker struct {
	t        *testing.T
	file     string
	rest     string
	p        *fixture.Program
	restarts int // of failed tasks
}

func newWorker(t *testing.T, group string) *worker {
	t.Helper()
	rest := fixture.FreeAddr(t)
	w := &worker{t: t, file: filepath.Join(t.TempDir(), "worker.properties"), rest: "http://" + rest}
	settings := strings.Join([]string{
		"bootstrap.servers=" + fixture.Bootstrap(t), "group.id=" + group, "listeners=http://" + rest,
		"exactly.once.source.support=enabled", "plugin.discovery=service_load",
		"key.converter=org.apache.kafka.connect.storage.StringConverter", "value.converter=org.apache.kafka.connect.storage.StringConverter",
		"offset.storage.topic=" + group + "-offsets", "offset.storage.replication.factor=-1", "offset.storage.partitions=5",
		"config.storage.topic=" + group + "-configs", "config.storage.replication.factor=-1",
		"status.storage.topic=" + group + "-status", "status.storage.replication.factor=-1", "status.storage.partitions=5",
		"session.timeout.ms=6000", "heartbeat.interval.ms=1000", "scheduled.rebalance.max.delay.ms=0",
	}, "\n")
	if err := os.WriteFile(w.file, []byte(settings+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	w.start()
	return w
}

func (w *worker) start() {
	w.p = fixture.Launch(w.t, "connect", fixture.JavaCommand("org.apache.kafka.connect.cli.ConnectDistributed", w.file))
}

func (w *worker) kill() {
	w.p.Kill()
}

// ask sends a request to the worker's REST API.
func (w *worker) ask(method, path, body string, into any) error {
	req, err := http.NewRequest(method, w.rest+path, bytes.NewBufferString(body))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	cl := http.Client{Timeout: 30 * time.Second}
	resp, err := cl.Do(req)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		return err
	}
	if resp.StatusCode/100 != 2 {
		return fmt.Errorf("%s %s: %s: %s", method, path, resp.Status, b)
	}
	if into == nil {
		return nil
	}
	return json.Unmarshal(b, into)
}

// connectorState is a connector's state as a worker reports it.
type connectorState struct {
	Connector struct{ State, Trace string }
	Tasks     []struct{ State, Trace string }
}

// supervise does the work of an operator: it starts a worker again that has ended, and a connector or
// task that has failed because its broker was stopped.
func (w *worker) supervise(connector string) {
	select {
	case _, running := <-w.p.Lines:
		if !running {
			w.t.Logf("the worker ended: %v\n%.2000s", w.p.Wait(), w.p.Stderr.String())
			w.start()
		}
	default:
	}
	var s connectorState
	if err := w.ask("GET", "/connectors/"+connector+"/status", "", &s); err != nil {
		return // it is starting or rebalancing
	}
	failed := slices.Clone(s.Tasks)
	failed = slices.DeleteFunc(append(failed, s.Connector), func(x struct{ State, Trace string }) bool { return x.State != "FAILED" })
	if len(failed) == 0 {
		return
	}
	w.restarts++
	if err := w.ask("POST", "/connectors/"+connector+"/restart?includeTasks=true&onlyFailed=true", "", nil); err == nil {
		w.t.Logf("started again: %.300s", failed[0].Trace)
	}
}

// TestConnect: a source connector with exactly-once support produces the numbers 0..n-1 through a
// Kafka Connect worker while brokers and the worker are killed: a read_committed consumer gets each
// number once.
func TestConnect(t *testing.T) {
	t.Parallel()
	n := 3000 * fixture.Rounds(t)
	// A worker reads the offsets topic to its end when it starts, so it waits until the
	// transactions that were open when it was killed have timed out.
	brokers := fixture.OwnCluster(t, fixture.Nodes(t), "transaction.abort.timed.out.transaction.cleanup.interval.ms=500")
	topic := fixture.NewTopic(t, "")
	w := newWorker(t, fixture.Name(t, "connect"))
	const connector = "numbers"
	conf := fmt.Sprintf(`{"connector.class":"Numbers","tasks.max":"3","topic":%q,"n":"%d",
		"exactly.once.support":"required","transaction.boundary":"poll","producer.override.transaction.timeout.ms":"5000"}`, topic, n)
	await.Until(t, "the worker takes the connector", func() (bool, string) {
		err := w.ask("PUT", "/connectors/"+connector+"/config", conf, nil)
		return err == nil, fmt.Sprint(err, w.p.Stderr.String())
	})
	worker := func() { w.kill(); w.start() }
	faults := []func(){brokers.Kill, worker, brokers.Kill}
	for range fixture.Rounds(t) - 1 {
		faults = append(faults, worker, brokers.Kill, worker, brokers.Kill)
	}
	fixture.AwaitWithFaults(t, topic, n, func() { w.supervise(connector) }, faults...)
	w.kill()
	fixture.WantNumbers(t, topic, n)
	t.Logf("%d numbers on %d nodes, %d faults, %d restarts of failed tasks", n, len(brokers.Nodes), len(faults), w.restarts)
}
