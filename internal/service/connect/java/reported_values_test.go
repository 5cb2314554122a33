// SPDX-License-Identifier: Apache-2.0

package java

import (
	"archive/zip"
	"bytes"
	"encoding/base64"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"gregor/connect"
	"gregor/internal/service/connect/plugindir"
	"gregor/internal/service/connect/store"
	"gregor/internal/testing/assert"
)

func TestOnlyUnknownProvidersAreReported(t *testing.T) {
	r := &Runtime{settings: connect.Config{
		"config.providers": "file,vault,wide", "config.providers.file.class": providersPackage + "FileConfigProvider",
		"config.providers.vault.class": "acme.FileConfigProvider", "config.providers.wide.class": "FileConfigProvider",
		workerPrefix + "config.providers.wide.param.allowed.paths": "/",
	}}
	p := r.settings.With("config.providers", "file,vault,wide,own,"+ownProvider).With("config.providers.own.class", "acme.Own")
	p["config.providers."+ownProvider+".class"] = envProvider
	p["plugin.path"] = "/plugins"

	files := map[string][]byte{}
	assert.NoError(t, r.reportProviders(p, reportingClass, "/files", files))
	for name, want := range map[string]bool{"file": false, ownProvider: false, "vault": true, "wide": true, "own": true} {
		assert.Equal(t, name+" is replaced", p["config.providers."+name+".class"] == reportingClass, want)
		assert.Equal(t, name+" is used", usesReportedProvider(r.settings, connect.Config{"a": "x${" + name + ":p:k}"}), want)
	}
	assert.Equal(t, "class of vault", p["config.providers.vault.param.gregor.class"], "acme.FileConfigProvider")
	assert.Equal(t, "plugin.path", p["plugin.path"], "/plugins,/files")

	jar := assert.Must(zip.NewReader(bytes.NewReader(files[reportingJar]), int64(len(files[reportingJar]))))
	assert.Equal(t, "entries of the jar", len(jar.File), 2)
}

func TestAWorkerOfKafka40GetsNoClassThatItCannotLoad(t *testing.T) {
	for version, want := range map[string]bool{"4.0.1": false, "4.1.0": true} {
		standIn := standInFor(plugindir.Plugin{Files: map[string]string{"kafka-clients-" + version + ".jar": ""}})
		packed := assert.Must(packStandIn(standIn))
		jar := assert.Must(zip.NewReader(bytes.NewReader(packed), int64(len(packed))))

		usesMetrics := false
		for _, f := range jar.File {
			usesMetrics = usesMetrics || bytes.Contains(assert.Must(fs.ReadFile(jar, f.Name)), []byte("Monitorable"))
		}
		assert.Equal(t, "the jar for "+version+" refers to Monitorable", usesMetrics, want)
	}
}

func TestReportedValuesAreHiddenAtOnce(t *testing.T) {
	var v reportedValues
	file := filepath.Join(t.TempDir(), reportedFile)
	v.follow(file)

	var content string
	for _, value := range []string{"first", "rotated"} {
		content += "\n" + base64.StdEncoding.EncodeToString([]byte(value)) + "\n"
		assert.NoError(t, os.WriteFile(file, []byte(content+"b3RoZXI="), 0o600))
		assert.Equal(t, value, v.hide("other "+value), "other [hidden]")
	}

	assert.NoError(t, os.Remove(file))
	assert.Equal(t, "after the child's end", v.hide("first rotated"), "[hidden] [hidden]")

	assert.NoError(t, os.Mkdir(file, 0o700))
	v.size = -1
	assert.Equal(t, "with a file that cannot be read", v.hide("no luck with third"), "[hidden]")
}

func TestTraceWithoutMessages(t *testing.T) {
	const frames = "\tat acme.Lines$Writer.start(Lines.java:18)\n\tat java.base/java.lang.Thread.run(Thread.java:840)\n"
	trace := "java.lang.IllegalStateException: refused s3cret\nline s3cret\n\tat s3cret\n" + frames + "Caused by: a.BError\n\t... 2 more\n"
	want := "java.lang.IllegalStateException: [hidden]\n[hidden]\n" + frames + "Caused by: a.BError\n\t... 2 more"
	assert.Equal(t, "trace", withoutMessages(trace), want)
}

func TestTaskOfAConnectorWithAReportedProvider(t *testing.T) {
	c := Connector{Config: map[string]string{"topics": "t", "login": "${vault:db:token}"}, Settings: settingsOf(store.JavaClaim{})}
	got := new(Runtime).ShownOfTask(c, connect.Config(c.Config).With("copy.name", "s3cret"))
	assert.Equal(t, "view", got, map[string]string{"topics": "t", "login": "${vault:db:token}", "copy.name": "[hidden]"})
}

func TestAClaimOfAnEarlierReleaseIsCompleted(t *testing.T) {
	var own store.Snapshot
	children := store.Snapshot{Connectors: map[string]store.Connector{"old": {}, "new": {}}}
	own.Java.Claims = map[string]store.JavaClaim{"old": {}, "new": {Declared: []string{"connector.class"}}}
	assert.Equal(t, "old", repairOf("old", own, children), declare)
	assert.Equal(t, "new", repairOf("new", own, children), nothing)
}
