// SPDX-License-Identifier: Apache-2.0

package console

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"strings"
	"testing"

	"gregor/connect/file"
	"gregor/internal/service"
	"gregor/internal/service/connect/rest"
	"gregor/internal/service/connect/server"
)

// startService runs a sibling of the console on a free port.
func (f *fixture) startService(name string, start service.Start) {
	_, err := f.services.Start(f.t.Context(), name, func(ctx context.Context, env *service.Env) (*service.Running, error) {
		env.Settings["listeners"] = "http://127.0.0.1:0"
		if name == "connect" {
			env.Settings["offset.storage.partitions"] = "1"
			env.Settings["status.storage.partitions"] = "1"
			env.Settings["offset.flush.interval.ms"] = "100"
		}
		return start(ctx, env)
	})
	f.check(err)
}

func sinkForm(name, path, password string, exists bool) string {
	return fmt.Sprintf(`{"name":%q,"exists":%t,"config":{"connector.class":"FileStreamSink","topics":"orders","file":%q,"store.password":%q,
		"value.converter":"org.apache.kafka.connect.storage.StringConverter"}}`, name, exists, path, password)
}

func TestConnectorIsRepaired(t *testing.T) {
	t.Parallel()
	f := startFixture(t)
	v := f.visit().withChanges()
	v.expect(http.StatusNotImplemented, "connectors", `{}`, "--with connect")
	f.startService("connect", server.Options{Plugins: file.Plugins()}.Start)
	f.broker.Topic("orders", 1)
	f.produce("orders", "not JSON")
	const name, input = "a/b?c", `{"name":"a/b?c"}`
	path := filepath.Join(t.TempDir(), "out")
	v.expect(http.StatusBadRequest, "connector/save", `{"name":"a","config":{"connector.class":"FileStreamSink"}}`, "topics")
	v.call("connector/save?apply", strings.Replace(sinkForm(name, path, canary, false), "storage.String", "json.Json", 1))
	v.await("overview", `{}`, "connector_failed")
	v.call("connector/config", input, `"store.password":"[hidden]"`)
	changes := v.call("connector/save?apply", sinkForm(name, path, "[hidden]", true), "value.converter")
	if strings.Contains(changes, "store.password") {
		t.Errorf("the password has changed: %s", changes)
	}
	v.await("connector/offsets", input, `kafka_offset\":1`)
	v.call("connector/control?apply", `{"name":"a/b?c","action":"stop"}`)
	v.await("connector/seek?apply", `{"name":"a/b?c","partition":"{\"kafka_topic\":\"orders\",\"kafka_partition\":0}","offset":"{\"kafka_offset\":9007199254740993}"}`, "Set the offset to")
	v.call("connector/offsets", input, "9007199254740993")
	v.call("connector/seek?apply="+url.QueryEscape(name), input)
	v.call("connector/offsets", input, "[]")
}

func TestAFailedJavaWorkerIsACause(t *testing.T) {
	t.Parallel()
	f := startFixture(t)
	worker := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == rest.CausesPath {
			fmt.Fprint(w, `[{"kind":"java_worker_failed","severity":"problem","title":"It has failed","detail":"The reason: no heap"}]`)
		} else {
			fmt.Fprint(w, "[]")
		}
	}))
	defer worker.Close()

	v := f.visitStandalone(f.client, map[string]string{settingPrefix + "connect.url": worker.URL})
	v.call("overview", `{}`, `"problems":1`, "java_worker_failed", "no heap")
}

func TestUnavailableConnectIsACause(t *testing.T) {
	t.Parallel()
	f := startFixture(t)
	f.visit().call("overview", `{}`, `"problems":0`) // Connect is not configured
	check := func(worker *httptest.Server, parts ...string) {
		t.Helper()
		address := strings.Replace(worker.URL, "//", "//ann:"+canary+"@", 1)
		v := f.visitStandalone(f.client, map[string]string{settingPrefix + "connect.url": address})
		if body := v.call("overview", `{}`, parts...); strings.Contains(body, canary) {
			t.Errorf("the password is shown: %s", body)
		}
	}
	for status, want := range map[int]string{
		200: `"problems":0`, 403: `"problems":0`, 401: "refuses the console's credentials", 500: "HTTP 500", 0: "no response in time",
	} {
		worker := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if status == 0 {
				<-r.Context().Done()
				return
			}
			w.WriteHeader(status)
			if status == http.StatusOK {
				fmt.Fprint(w, "[]")
			}
		}))
		t.Cleanup(worker.Close)
		check(worker, want)
	}
	dropping := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
	defer dropping.Close()
	check(dropping, "connect_unavailable", `"problems":1`)
}
