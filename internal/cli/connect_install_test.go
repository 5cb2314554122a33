// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/service/connect/plugindir"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/freeport"
)

type pluginStep struct {
	line   string
	status int
	want   string
}

func runPluginSteps(t *testing.T, steps []pluginStep) {
	t.Helper()
	for _, step := range steps {
		out, errs, status := typed(t.Context(), nil, step.line)
		if status != step.status || !strings.Contains(strings.Join(strings.Fields(out+errs), " "), step.want) {
			t.Errorf("%s: status %d and %q, want %d and %q", step.line, status, out+errs, step.status, step.want)
		}
	}
}

func TestJavaPluginCommands(t *testing.T) {
	t.Parallel()
	dir, empty := t.TempDir(), t.TempDir()
	for folder, class := range map[string]string{
		"worker": "", "plugins/used": "a.Used", "plugins/idle": "a.Idle", "plugins/avro": plugindir.AvroConverter,
	} {
		plugin := plugindir.Plugin{Path: filepath.Join(dir, folder), Version: "1", Classes: []plugindir.Class{{Name: class, Type: "sink"}}}
		assert.NoError(t, os.MkdirAll(plugin.Path, 0o755))
		assert.NoError(t, plugin.WriteManifest())
	}
	assert.NoError(t, os.WriteFile(filepath.Join(dir, "plugins", "idle", "extra.jar"), nil, 0o644))

	worker := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, `{"orders":{"info":{"config":{"connector.class":"Used","key.converter":"io.confluent.connect.avro.AvroConverter"}}}}`)
	}))
	defer worker.Close()
	install := "connect install --dir " + dir + " --repository " + empty + " --java-home " + empty
	uninstall := "connect uninstall --dir " + dir + " --url " + worker.URL

	runPluginSteps(t, []pluginStep{
		{install, 2, "expected a plug-in"},
		{install + " avro", 1, "Install Java 17 or later"},
		{install + " a.zip --sha256=", 2, "--sha256"},
		{install + " a.zip b.zip --name c", 2, "exactly one plug-in"},
		{install + " avro --profile production", 2, "on this machine only"},
		{"connect plugins --available", 0, "debezium-mysql 3."},
		{"connect plugins --installed --dir " + dir, 1, "idle 1 damaged"},
		{uninstall + " idle used", 1, `the connector "orders" uses "Used"`},
		{uninstall + " avro", 1, `the connector "orders" uses "gregor.connect.AvroConverter"`},
		{uninstall + " idle", 0, "uninstalled idle"},
		{uninstall + " idle", 1, `has no plug-in "idle"`},
		{"connect plugins --installed --dir " + dir, 0, "used 1 installed"},
		{uninstall + " used --force", 0, "uninstalled used"},
	})
	worker.Close()
	runPluginSteps(t, []pluginStep{
		{uninstall + " avro", 0, "it is unknown whether a connector uses"},
		{"connect plugins --installed --json --dir " + dir, 0, "[]"},
	})
}

func TestLoginOfTheJavaWorker(t *testing.T) {
	dir, addr := t.TempDir(), assert.Must(freeport.Addr())
	_, stop := runServer(t, "its ACLs", "--secure", "-o", "log.dirs="+filepath.Join(dir, "data"), "-o", "gregor.http.listener=none",
		"-o", "listeners=SASL_SSL://"+addr+",NODES://127.0.0.1:0")
	defer stop()
	add := "connect install --client-config " + filepath.Join(dir, "data", "security", "admin.properties") + " --dir " + dir
	create := "topic create --brokers " + addr + " --client-config " + filepath.Join(dir, plugindir.ClientConfigFile)

	runPluginSteps(t, []pluginStep{
		{add + " --add-user admin", 1, "there is a user admin already"},
		{add + ` --add-user a"b`, 2, "needs a name of letters"},
		{add + " --add-user java --topic shop*", 0, "log in as java"},
		{create + " shop.orders connect-cluster-java-configs", 0, "shop.orders"},
		{create + " connect-configs", 1, "connect-configs"},
		{create + " lake", 1, "lake"},
		{add + " --add-user java --topic lake", 0, "log in as java"},
		{create + " lake", 0, "lake"},
		{add + " --add-user other", 1, "has another login"},
	})
}
