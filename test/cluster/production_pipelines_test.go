// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package cluster

import (
	"archive/zip"
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/internal/testing/freeport"
)

// This file has the faults of connectors. Each ends without a request to Connect, and then no witness names the connector.

func (p *production) putConnector(name string, config map[string]string) {
	body := string(assert.Must(json.Marshal(config)))
	assert.NoError(p.t, await.Success(recoveryTime, func() error {
		ctx, cancel := context.WithTimeout(p.t.Context(), reactionTime)
		defer cancel()
		_, err := p.call(ctx, http.MethodPut, p.nodes[0].url(connectPort)+"/connectors/"+name+"/config", body)
		return err
	}))
}

// awaitProgress waits until the progress of the connectors has a text.
func (p *production) awaitProgress(text string) {
	await.Until(p.t, "connectors with "+text, func() (bool, string) {
		time.Sleep(200 * time.Millisecond)
		body, err := p.call(p.t.Context(), http.MethodGet, p.nodes[0].url(connectPort)+"/gregor/status", "")
		return strings.Contains(string(body), text), fmt.Sprint(string(body), err)
	})
}

func (p *production) awaitHealthyConnectors() {
	began := time.Now()
	assert.NoError(p.t, await.Success(recoveryTime, func() error {
		for _, w := range p.witnesses {
			statements := w.since(began)
			if len(statements) == 0 {
				return fmt.Errorf("%s has not responded", w.name)
			}
			last := statements[len(statements)-1]
			if last.err != nil || slices.ContainsFunc(last.causes, func(c cause) bool { return strings.HasPrefix(c.Kind, "connector_") }) {
				return fmt.Errorf("%s says %v", w.name, last)
			}
		}
		return nil
	}))
}

func sinkWithoutTarget(p *production) (end func()) {
	_, port, _ := net.SplitHostPort(assert.Must(freeport.Addr()))
	target := net.JoinHostPort(p.lab.testAddr(), port)
	p.putConnector("to-web", map[string]string{
		"connector.class": "http-sink", "topics": ordersTopic, "http.url": "http://" + target + "/orders",
		"value.converter": "org.apache.kafka.connect.storage.StringConverter", "errors.retry.delay.max.ms": "5000",
	})
	p.awaitProgress("retrying")

	return func() {
		listener := assert.Must(net.Listen("tcp", target))
		server := &http.Server{Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}), ReadHeaderTimeout: reactionTime}
		go server.Serve(listener)
		p.t.Cleanup(func() { server.Close() })
		p.awaitHealthyConnectors()
	}
}

// sourceWithoutInput takes a source's directory away. It comes back empty, so the source recovers without a record.
func sourceWithoutInput(p *production) (end func()) {
	for _, dir := range []string{"in", "done", "bad"} {
		assert.NoError(p.t, os.Mkdir(p.path(dir), 0o700))
	}
	p.writeFile(p.path("in/first.txt"), "a line")
	p.run("topic create lines")
	p.putConnector("from-files", map[string]string{
		"connector.class": "line-delimited-source", "topic": "lines", "input.file.pattern": `.*\.txt`,
		"input.path": p.path("in"), "finished.path": p.path("done"), "error.path": p.path("bad"), "errors.retry.delay.max.ms": "5000",
	})
	await.Until(p.t, "the first file", func() (bool, string) {
		return len(assert.Must(os.ReadDir(p.path("in")))) == 0, "it is still there"
	})
	assert.NoError(p.t, os.Rename(p.path("in"), p.path("away")))
	p.awaitProgress("retrying")

	return func() {
		assert.NoError(p.t, os.Rename(p.path("away"), p.path("in")))
		p.awaitHealthyConnectors()
	}
}

// guardedSink is a Java sink whose task fails while a file exists.
const guardedSink = `package acme;
import java.util.*;
import org.apache.kafka.connect.sink.*;
public class Guarded extends SinkConnector {
  Map<String, String> config;
  public String version() { return "1"; }
  public void start(Map<String, String> c) { config = c; }
  public void stop() {}
  public org.apache.kafka.common.config.ConfigDef config() { return new org.apache.kafka.common.config.ConfigDef(); }
  public Class<Task> taskClass() { return Task.class; }
  public List<Map<String, String>> taskConfigs(int n) { return List.of(config); }
  public static class Task extends SinkTask {
    public String version() { return "1"; }
    public void start(Map<String, String> c) {
      if (new java.io.File(c.get("guard")).exists()) throw new IllegalStateException("the target refuses");
    }
    public void stop() {}
    public void put(Collection<SinkRecord> records) {}
  }
}`

// prepareJava runs Connect only on node 1, because each worker needs the plug-in, and then costs much CPU time.
func prepareJava(p *production) {
	if os.Getenv("PLUGINS_REPOSITORY") == "" {
		p.t.Skip("this fault needs a JDK and Connect's jars: run interop/install plugins, and set PLUGINS_REPOSITORY")
	}
	p.settings = append(p.settings, "gregor.connect.java.restart=always", "gregor.connect.spool.dir="+p.dir,
		"gregor.connect.java.options=-XX:TieredStopAtLevel=1 -XX:+UseSerialGC")
	p.nodes[0].settings = append(p.nodes[0].settings, "gregor.connect.java.dir="+p.path("java"))
	for _, n := range p.nodes[1:] {
		n.settings = append(n.settings, "connect.enable=false")
	}
}

// failJavaTask ends when an automatic restart finds the cause removed.
func failJavaTask(p *production) (end func()) {
	repository := os.Getenv("PLUGINS_REPOSITORY")
	p.run("connect install " + p.buildGuardedSink(repository) + " --add-user java --topic app* --dir " + p.path("java") +
		" --repository " + repository)
	p.writeFile(p.path("guard"))
	p.putConnector("guarded", map[string]string{
		"connector.class": "acme.Guarded", "topics": ordersTopic, "guard": p.path("guard"),
		"value.converter": "org.apache.kafka.connect.storage.StringConverter",
	})
	p.awaitProgress("the target refuses")

	return func() {
		assert.NoError(p.t, os.Remove(p.path("guard")))
		p.awaitHealthyConnectors()
	}
}

func (p *production) buildGuardedSink(repository string) (jar string) {
	var api []string
	assert.NoError(p.t, filepath.WalkDir(repository, func(path string, d fs.DirEntry, err error) error {
		isAPI := err == nil && (strings.HasPrefix(d.Name(), "connect-api-") || strings.HasPrefix(d.Name(), "kafka-clients-"))
		if isAPI && strings.HasSuffix(path, ".jar") {
			api = append(api, path)
		}
		return err
	}))
	p.writeFile(p.path("Guarded.java"), guardedSink)
	compile := exec.Command("javac", "-J-XX:TieredStopAtLevel=1", "-proc:none", "-cp", strings.Join(api, ":"), "-d", p.path("classes"),
		p.path("Guarded.java"))
	if out, err := compile.CombinedOutput(); err != nil {
		p.t.Fatalf("javac: %v\n%s", err, out)
	}

	jar = p.path("guarded.jar")
	file := assert.Must(os.Create(jar))
	defer file.Close()
	archive := zip.NewWriter(file)
	assert.NoError(p.t, archive.AddFS(os.DirFS(p.path("classes"))))
	assert.NoError(p.t, archive.Close())
	return jar
}
