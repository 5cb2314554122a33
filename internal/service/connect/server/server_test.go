// SPDX-License-Identifier: Apache-2.0

package server_test

import (
	"context"
	"encoding/base64"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/broker/brokertest"
	"gregor/connect/worker"
	"gregor/internal/service"
	"gregor/internal/service/connect/server"
	"gregor/internal/testing/await"
)

// startBeside starts a worker in a broker's process.
func startBeside(t *testing.T, b *brokertest.Broker, source *numbers) api {
	env := service.NewSet(b.Services(), testLog(t)).Env("connect")
	env.Settings = service.Settings{
		"listeners": "http://127.0.0.1:0", "offset.storage.partitions": "1", "status.storage.partitions": "1",
		"heartbeat.interval.ms": "100",
	}
	running, err := server.Options{Plugins: source.plugins()}.Start(t.Context(), env)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := running.Stop(context.Background()); err != nil {
			t.Error(err)
		}
	})
	return api{t: t, url: running.URLs[0]}
}

func TestNoTopicsBeforeTheFirstConnector(t *testing.T) {
	c := newCluster(t)
	a := startBeside(t, c.broker, &c.numbers)
	a.want("GET /health", `^200`)
	a.want("GET /connectors", `^200 \[\]$`)
	a.want("DELETE /connectors/n", `^404`)
	a.want("PUT /connectors/n/config {}", `^400`)
	if all, err := c.admin().ListTopics(t.Context()); err != nil || len(all) != 1 {
		t.Errorf("topics %v, %v", all.Names(), err)
	}
	other := c.start() // its topics wake the first one
	other.want("PUT /connectors/n/config "+numbersConfig(2), `^201`)
	other.await(status, tasksOn(a, 1))
}

func TestLoginsAndACLs(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, noJoinDelay, brokertest.Secure())
	admin, a := kadm.NewClient(b.User("admin")), startBeside(t, b, &numbers{})
	user := func(name string, op kadm.ACLOperation) api {
		if _, err := admin.CreateACLs(t.Context(),
			kadm.NewACLs().Allow("User:"+name).Clusters().Operations(op).ResourcePatternType(kadm.ACLPatternLiteral)); err != nil {
			t.Fatal(err)
		}
		if _, err := admin.AlterUserSCRAMs(t.Context(), nil, []kadm.UpsertSCRAM{
			{User: name, Mechanism: kadm.ScramSha512, Iterations: 4096, Password: "pw"},
		}); err != nil {
			t.Fatal(err)
		}
		return a.with(http.Header{"Authorization": {"Basic " + base64.StdEncoding.EncodeToString([]byte(name+":pw"))}})
	}
	operator, viewer, other := user("operator", kadm.OpAlter), user("viewer", kadm.OpDescribe), user("other", kadm.OpCreate)
	other.await("/connectors", `^403 .*User:other`)
	a.want("GET /connectors", `^401`)
	a.want("GET /health", `^200`)
	operator.want(`PUT /connectors/n/config {"connector.class":"numbers","topic":"out","pin":"s3cret"}`, `^201 .*s3cret`)
	viewer.await(status, `(RUNNING.*){2}`)
	for _, path := range []string{"/n", "/n/config", "/n/tasks", "?expand=info"} {
		viewer.want("GET /connectors"+path, `"pin":"\[hidden\]"`)
	}
	viewer.want("PUT /connectors/n/pause", `^403`)
	for _, request := range []string{"POST /connectors/n/tasks []", "PUT /connectors/n/fence"} {
		a.want(request, `^401`)
		operator.want(request, `^400 .*missing required signature`)
		a.with(signed("HmacSHA1")).want(request, `^400 .*algorithm`)
		await.Match(t, func() string { return a.with(signed("HmacSHA256")).call(request) }, `^403 .*invalid signature`)
	}
	a.with(signed("HmacSHA256")).want("GET /connectors/n/tasks", `^401`)
}

func TestWrongSettings(t *testing.T) {
	c := newCluster(t)
	c.broker.Topic("two", 2, "cleanup.policy=compact")
	for setting, want := range map[string]string{
		"session.timeout.ms=soon":                "Not a number",
		"heartbeat.interval.ms=60000":            "lower than session.timeout.ms",
		"connect.protocol=eager":                 "sessioned",
		"listeners=ftp://127.0.0.1:0":            "listeners",
		"rest.extension.classes=example.Login":   "cannot be loaded",
		"config.storage.topic=connect-status":    "three different topics",
		"config.storage.topic=two":               "must have 1",
		"status.storage.topic=out":               "cleanup.policy=delete",
		"value.converter=example.OtherConverter": "example.OtherConverter",
		"config.storage.replication.factor=3":    "config.storage.replication.factor",

		"internal.topics.automatic.creation.enable=false": "does not exist",
	} {
		if err := worker.Run(t.Context(), c.config(setting)); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v, want %q", setting, err, want)
		}
	}
}

func TestSettingsOfTheAPI(t *testing.T) {
	c := newCluster(t)
	a := c.launch(c.config("admin.listeners=", "topic.tracking.enable=false"))
	a.want("GET /admin/loggers", `^404`)
	a.want("GET /connectors/n/topics", `^403`)
	c.launch(c.config("rest.extension.classes=org.apache.kafka.connect.rest.basic.auth.extension.BasicAuthSecurityRestExtension")).want("GET /connectors", `^401`)
}

func TestFilesAsEditorsSaveThem(t *testing.T) {
	c := newCluster(t)
	write := func(name, text string) string {
		path := filepath.Join(t.TempDir(), name)
		if err := os.WriteFile(path, []byte("\ufeff"+strings.ReplaceAll(text, "\n", " \r\n")), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	config := c.config()
	config.File = write("worker.properties", "topic.tracking.allow.reset : FALSE\n")
	config.ConnectorFiles = []string{
		write("a.properties", "name = a\nconnector.class = Numbers\n\ttopic=out\n"),
		write("b.json", `{"name":"b","initial_state":"STOPPED","config":`+numbersConfig(1)+"}\n"),
	}
	a := c.launch(config)
	a.await("/connectors?expand=status", `"a":.*(RUNNING.*){2}"b":.*STOPPED`)
	a.want("PUT /connectors/a/topics/reset", `^403`)
	config.File = config.ConnectorFiles[0]
	if err := worker.Run(t.Context(), config); !strings.Contains(fmt.Sprint(err), "configures a connector") {
		t.Errorf("with a connector's file as the worker's: %v", err)
	}
}
