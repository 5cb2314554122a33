//go:build interop

// SPDX-License-Identifier: Apache-2.0

package lake

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/internal/testing/await"
	"gregor/internal/testing/process"
	"gregor/interop/fixture"
)

// settings are those of a connector.
type settings map[string]string

func (s settings) with(others ...settings) settings {
	all := maps.Clone(s)
	for _, more := range others {
		maps.Copy(all, more)
	}
	return all
}

var withSchemas = settings{
	"key.converter": "JsonConverter", "key.converter.schemas.enable": "true",
	"value.converter": "JsonConverter", "value.converter.schemas.enable": "true",
}

// sinkOf returns the settings of a sink that commits often and recovers quickly. Spark cannot read Iceberg's type time.
func sinkOf(topic, name string, p place) settings {
	return withSchemas.with(p.settings, settings{
		"connector.class": "iceberg-sink", "topics": topic, "table.namespace": "shop", "table.name.format": name, "mode": "upsert",
		"commit.interval.ms": "200", "time.type": "long", "gregor.restart.backoff.ms": "100", "gregor.restart.backoff.max.ms": "1000",
	})
}

func startBroker(t *testing.T) *fixture.Server {
	return fixture.StartGregor(t, "offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1",
		"gregor.durable=false", "group.min.session.timeout.ms=1000", "log.cleaner.backoff.ms=200")
}

// worker is a process of Connect.
type worker struct {
	*process.Process
	t         *testing.T
	url       string
	arguments []string
	log       string
}

// startWorker starts a worker whose tasks move to another one of its group within seconds, if it is killed or paused.
func startWorker(t *testing.T, broker *fixture.Server, group string, more ...string) *worker {
	w := &worker{t: t, url: "http://" + fixture.FreeAddr(t), log: filepath.Join(t.TempDir(), "worker.log")}
	w.arguments = []string{"connect", "--brokers", broker.Addr}
	for _, setting := range append([]string{
		"listeners=" + w.url, "group.id=" + group, "config.storage.topic=" + group + "-configs",
		"offset.storage.topic=" + group + "-offsets", "status.storage.topic=" + group + "-status", "offset.storage.partitions=1",
		"status.storage.partitions=1", "session.timeout.ms=4000", "heartbeat.interval.ms=500", "scheduled.rebalance.max.delay.ms=0",
		"consumer.session.timeout.ms=4000", "consumer.heartbeat.interval.ms=500", "gregor.connect.java.allow=false",
	}, more...) {
		w.arguments = append(w.arguments, "-o", setting)
	}

	t.Cleanup(func() {
		if w.Process != nil {
			w.Kill()
		}
		if log, err := os.ReadFile(w.log); err == nil && t.Failed() {
			t.Logf("log of the worker at %s:\n%s", w.url, log[max(0, len(log)-8000):])
		}
	})
	w.start()
	return w
}

func (w *worker) start() {
	started, err := process.StartWithLog(exec.Command(fixture.Cache("gregor"), w.arguments...), w.log)
	fixture.Check(w.t, err)
	w.Process = started
	fixture.Check(w.t, await.Listener(await.Limit, strings.TrimPrefix(w.url, "http://")))
}

func (w *worker) call(method, path string, body []byte) (status int, answer []byte) {
	r, _ := http.NewRequest(method, w.url+path, bytes.NewReader(body))
	r.Header.Set("Content-Type", "application/json")
	response, err := (&http.Client{Timeout: await.Limit}).Do(r)
	if err != nil {
		return 0, []byte(err.Error())
	}
	defer response.Body.Close()
	answer, _ = io.ReadAll(response.Body)
	return response.StatusCode, answer
}

// apply creates or changes a connector, which is deleted when the test ends.
func (w *worker) apply(t *testing.T, name string, s settings) {
	t.Helper()
	body, _ := json.Marshal(s)
	await.Until(t, "the connector "+name, func() (bool, string) {
		status, answer := w.call(http.MethodPut, "/connectors/"+name+"/config", body)
		if status == http.StatusBadRequest {
			t.Fatalf("the connector %s is refused: %s", name, answer)
		}
		return status/100 == 2, string(answer)
	})
	t.Cleanup(func() { w.remove(name) })
}

func (w *worker) remove(name string) { w.call(http.MethodDelete, "/connectors/"+name, nil) }

type taskStatus struct {
	State, Trace string
	Worker       string `json:"worker_id"`
}

func (w *worker) tasks(connector string) []taskStatus {
	var status struct {
		Connector taskStatus
		Tasks     []taskStatus
	}
	_, answer := w.call(http.MethodGet, "/connectors/"+connector+"/status", nil)
	json.Unmarshal(answer, &status) // There is no status at first.
	if status.Connector.State == "FAILED" {
		return []taskStatus{status.Connector}
	}
	return status.Tasks
}

// failure returns the trace of a task that has failed, or "".
func (w *worker) failure(connectors ...string) string {
	for _, connector := range connectors {
		tasks := w.tasks(connector)
		if i := slices.IndexFunc(tasks, func(task taskStatus) bool { return task.State == "FAILED" }); i >= 0 {
			return connector + " has failed: " + tasks[i].Trace
		}
	}
	return ""
}

func (w *worker) wantFailure(t *testing.T, cause string, connectors ...string) {
	t.Helper()
	trace := ""
	await.Until(t, "a failure with "+cause, func() (bool, string) {
		trace = w.failure(connectors...)
		return trace != "", fmt.Sprint(w.tasks(connectors[0]))
	})
	if !strings.Contains(trace, cause) {
		t.Errorf("%s\nwant %q in it", trace, cause)
	}
}

// readPause keeps a reader from taking all CPU time from the writers that it waits for.
const readPause = 400 * time.Millisecond

// awaitRows returns when PyIceberg reads the rows. It fails as soon as one of the connectors does.
func (w *worker) awaitRows(t *testing.T, tb table, columns []column, want []row, connectors ...string) {
	t.Helper()
	await.Until(t, "the rows of "+tb.Name, func() (bool, string) {
		time.Sleep(readPause)
		if trace := w.failure(connectors...); trace != "" {
			t.Fatal(trace)
		}

		got, err := tb.read(pyIceberg, columns, "")
		if err != nil {
			return false, err.Error()
		}
		d := difference(columns, got, want)
		return d == "", d
	})
}

// place is a warehouse with its catalog.
type place struct {
	// settings lead a sink there.
	settings settings
	// root is the location of the warehouse. The other fields are those of a table.
	root, catalog string
	properties    map[string]string
}

func (p place) table(name string) table {
	return table{Name: "shop." + name, Location: p.root + "/shop/" + name, Catalog: p.catalog, Properties: p.properties}
}

// servedBy makes readers use the catalog of a worker.
func (p place) servedBy(w *worker) place {
	p.catalog = w.url + "/iceberg"
	return p
}

func inDirectory(t *testing.T) place {
	dir := t.TempDir()
	return place{settings: settings{"warehouse": dir}, root: dir, properties: map[string]string{}}
}

// inMinIO lets only the sink's requests pass through the faults.
func inMinIO(t *testing.T, f *faults) place {
	store, root := fixture.StartMinIO(t), "s3://"+fixture.MinIOBucket+"/lake"
	return place{
		root: root,
		settings: settings{
			"warehouse": root, "store.url": f.before(t, store.Addr), "s3.region": "us-east-1",
			"aws.access.key.id": fixture.MinIOUser, "aws.secret.access.key": fixture.MinIOPassword,
		},
		properties: map[string]string{
			"s3.endpoint": "http://" + store.Addr, "s3.region": "us-east-1", "client.region": "us-east-1", "s3.path-style-access": "true",
			"s3.access-key-id": fixture.MinIOUser, "s3.secret-access-key": fixture.MinIOPassword,
		},
	}
}

// inForeignCatalog starts Iceberg's own handlers of the REST protocol. The sink logs in with OAuth, and passes through the faults.
func inForeignCatalog(t *testing.T, f *faults) place {
	dir, address := t.TempDir(), fixture.FreeAddr(t)
	_, port, _ := net.SplitHostPort(address)
	cmd := java("-Xmx128m", "Catalog", port, dir)
	_, err := cmd.StdinPipe()
	fixture.Check(t, err)
	process.StartInTest(t, cmd)
	fixture.Check(t, await.Listener(await.Limit, address))

	return place{
		root: dir, catalog: "http://" + address, properties: map[string]string{"token": "token"},
		settings: settings{
			"catalog.uri": f.before(t, address), "catalog.oauth2.client.id": "gregor", "catalog.oauth2.client.secret": "secret",
		},
	}
}
