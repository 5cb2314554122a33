// SPDX-License-Identifier: Apache-2.0

//go:build unix

package server_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"software.sslmate.com/src/go-pkcs12"

	"gregor/internal/client"
	"gregor/internal/service/connect/plan"
	"gregor/internal/service/connect/plugindir"
	"gregor/internal/service/connect/store"
	"gregor/internal/service/httpd"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
)

// TestMain makes this program stand in for Java when it is called by that name.
func TestMain(m *testing.M) {
	switch {
	case filepath.Base(os.Args[0]) != "java":
		await.RaiseParallel()
		os.Exit(m.Run())
	case os.Args[1] == "-version":
		fmt.Println(`openjdk version "21.0.1"`)
	default:
		runFakeChild(os.Args[len(os.Args)-1])
	}
}

// fakeChild keeps its connectors in topics as Kafka's worker does, but joins no group. The property "fault" of a
// connector makes it misbehave.
type fakeChild struct {
	properties           client.Properties
	configs              *store.Configs
	configLog, statusLog *store.Topic
}

func runFakeChild(file string) {
	p := assert.Must(client.Load(file))
	options := assert.Must(p.Options(io.Discard))
	f := &fakeChild{properties: p, configs: store.NewConfigs(slog.Default(), nil, nil)}
	f.configLog = assert.Must(store.NewTopic(p["config.storage.topic"], options, f.configs.Apply))
	f.statusLog = assert.Must(store.NewTopic(p["status.storage.topic"], options, func([]store.Record) {}))

	orExit(f.configLog.ReadToEnd(context.Background()))
	for _, c := range f.configs.Load().Connectors {
		if c.Target != store.TargetStopped {
			f.run(c.Config)
		}
	}

	mux := http.NewServeMux()
	mux.HandleFunc("GET /connector-plugins", f.listPlugins)
	mux.HandleFunc("GET /connector-plugins/{class}/config", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `[{"name":"pin","type":"PASSWORD"}]`)
	})
	mux.HandleFunc("PUT /connector-plugins/{class}/config/validate", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"error_count":1,"configs":[{"value":{"name":"url","value":"s3cret","errors":["s3cret is no URL"]}}]}`)
	})
	mux.HandleFunc("POST /connectors", f.save)
	mux.HandleFunc("PUT /connectors/{name}/config", f.save)
	mux.HandleFunc("DELETE /connectors/{name}", func(_ http.ResponseWriter, r *http.Request) {
		orExit(f.configLog.Append(r.Context(), store.DeletionRecords(r.PathValue("name"))...))
	})
	mux.HandleFunc("PUT /connectors/{name}/stop", func(_ http.ResponseWriter, r *http.Request) {
		orExit(f.configLog.Append(r.Context(), store.TargetRecord(r.PathValue("name"), store.TargetStopped)))
	})
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		httpd.WriteJSON(w, http.StatusOK, map[string]any{
			"got": r.Method + " " + r.URL.EscapedPath(), "body": string(assert.Must(io.ReadAll(r.Body))),
			"login": r.Header.Get("Authorization"), "pid": os.Getpid(), "file": file, "path": os.Getenv("PATH"),
		})
	})
	orExit(http.Serve(assert.Must(tls.Listen("tcp", f.address(), f.tlsConfig())), mux))
}

func orExit(err error) {
	if err != nil {
		fmt.Println(err)
		os.Exit(2)
	}
}

func (f *fakeChild) address() string {
	return strings.TrimPrefix(f.properties["listeners"], "https://")
}

func (f *fakeChild) tlsConfig() *tls.Config {
	const prefix = "listeners.https.ssl.keystore."
	key, own, chain, err := pkcs12.DecodeChain(assert.Must(os.ReadFile(f.properties[prefix+"location"])), f.properties[prefix+"password"])
	orExit(err)

	authorities := x509.NewCertPool()
	authorities.AddCert(chain[0])
	return &tls.Config{
		Certificates: []tls.Certificate{{Certificate: [][]byte{own.Raw}, PrivateKey: key}},
		ClientAuth:   tls.RequireAndVerifyClientCert, ClientCAs: authorities,
	}
}

func (f *fakeChild) installed() plugindir.Directory {
	plugins, _, _ := strings.Cut(f.properties["plugin.path"], ",")
	return assert.Must(plugindir.Read(filepath.Dir(plugins)))
}

func (f *fakeChild) listPlugins(w http.ResponseWriter, _ *http.Request) {
	loaded := []plugindir.Class{}
	for _, p := range f.installed().Plugins {
		if !strings.Contains(p.Name, "Broken") {
			loaded = append(loaded, p.Classes...)
		}
	}
	httpd.WriteJSON(w, http.StatusOK, loaded)
}

func (f *fakeChild) save(w http.ResponseWriter, r *http.Request) {
	var body struct{ Config map[string]string }
	if r.Method == http.MethodPost {
		orExit(json.NewDecoder(r.Body).Decode(&body))
	} else {
		orExit(json.NewDecoder(r.Body).Decode(&body.Config))
	}
	config, name := body.Config, body.Config["name"]

	orExit(f.configLog.ReadToEnd(r.Context()))
	_, exists := f.configs.Load().Connectors[name]
	switch {
	case exists && r.Method == http.MethodPost:
		httpd.WriteError(w, http.StatusConflict, "Connector "+name+" already exists")
		return
	case config["fault"] == "invalid":
		httpd.WriteError(w, http.StatusBadRequest, "The pin "+config["pin"]+" is invalid")
		return
	case config["fault"] == "exit":
		os.Exit(1)
	}

	task := store.TaskRecords(name, []map[string]string{client.Properties{"copy": config["pin"]}.Merge(config)})[0]
	orExit(f.configLog.Append(r.Context(), store.ConnectorRecord(name, config, ""), task, store.CommitRecord(name, 1)))
	if !exists {
		w.WriteHeader(http.StatusCreated)
	}
	time.AfterFunc(10*time.Millisecond, func() { f.run(config) })
}

func (f *fakeChild) run(config map[string]string) {
	name, running := config["name"], store.Status{State: store.Running, WorkerID: f.address()}
	task := running
	if config["fault"] == "login" {
		fmt.Printf(`{"level":"ERROR","context":"[%s|task-0] ","message":"the server refuses %s"}`+"\n", name, config["pin"])
		task.State, task.Trace = store.Failed, "no luck with "+config["pin"]
	}
	if _, _, found := f.installed().Find(config["connector.class"]); !found {
		running.State, running.Trace = store.Failed, "Failed to find any class"
		task = running
	}
	orExit(f.statusLog.Append(context.Background(), running.Record(plan.ConnectorJob(name)), task.Record(plan.Job{Connector: name})))

	if config["fault"] == "heap" {
		fmt.Println("Terminating due to java.lang.OutOfMemoryError: Java heap space")
		os.Exit(3)
	}
}

// javaNode is a directory of plug-ins, and the home of the fake Java.
type javaNode struct {
	t   *testing.T
	dir string
}

func newJavaNode(t *testing.T, classes ...string) javaNode {
	n := javaNode{t, t.TempDir()}
	for _, folder := range []string{"bin", plugindir.PluginsFolder} {
		assert.NoError(t, os.Mkdir(n.path(folder), 0o700))
	}
	assert.NoError(t, os.Symlink(assert.Must(os.Executable()), n.path("bin/java")))
	n.add(plugindir.WorkerFolder)
	for _, class := range classes {
		n.install(class)
	}
	return n
}

func (n javaNode) path(name string) string { return filepath.Join(n.dir, name) }

func (n javaNode) write(name, text string) {
	assert.NoError(n.t, os.WriteFile(n.path("new"), []byte(text), 0o700))
	assert.NoError(n.t, os.Rename(n.path("new"), n.path(name)))
}

func (n javaNode) add(folder string, classes ...plugindir.Class) {
	p := plugindir.Plugin{Path: assert.Must(os.MkdirTemp(n.dir, "")), Classes: classes}
	assert.NoError(n.t, p.WriteManifest())
	assert.NoError(n.t, os.Rename(p.Path, n.path(folder)))
}

func (n javaNode) install(class string) {
	n.add("plugins/"+class, plugindir.Class{Name: class, Type: "source"})
}

func (n javaNode) uninstall(class string) {
	assert.NoError(n.t, os.Rename(n.path("plugins/"+class), n.path(class)))
}

func (n javaNode) settings(more ...string) []string {
	own := []string{"gregor.connect.java.dir=" + n.dir, "gregor.connect.java.home=" + n.dir, "gregor.connect.spool.dir=" + n.dir}
	return append(own, more...)
}
