// SPDX-License-Identifier: Apache-2.0

//go:build unix

package server_test

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/service/connect/store"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
)

const (
	mariaDB   = "io.debezium.connector.mariadb.MariaDbConnector"
	otherJava = "example.OtherConnector"
	bothRun   = `(RUNNING.*){2}`
)

// javaConfig takes names and values in turn.
func javaConfig(pairs ...string) string {
	config := map[string]string{"connector.class": mariaDB, "pin": "s3cret"}
	for pair := range slices.Chunk(pairs, 2) {
		config[pair[0]] = pair[1]
	}
	return string(assert.Must(json.Marshal(config)))
}

type childFacts struct {
	PID        int
	File, Path string
}

func (a api) child() (facts childFacts) {
	a.t.Helper()
	assert.NoError(a.t, json.Unmarshal([]byte(strings.TrimPrefix(a.call("GET /admin/loggers?runtime=java"), "200 ")), &facts))
	return facts
}

func (c *cluster) awaitRecord(topic, pattern string) {
	c.t.Helper()
	await.Match(c.t, func() string { return strings.Join(c.records(topic), "\n") }, pattern)
}

func (c *cluster) put(topic string, r store.Record) {
	assert.NoError(c.t, c.client.ProduceSync(c.t.Context(), &kgo.Record{Topic: topic, Key: []byte(r.Key), Value: r.Value}).FirstErr())
}

func TestJavaConnectorFromInstallationToDeletion(t *testing.T) {
	c, n := newCluster(t), newJavaNode(t)
	a := c.start(n.settings()...)
	a.want("PUT /connectors/n/config "+numbersConfig(1), `^201`)
	a.want("PUT /connectors/j/config "+javaConfig(), `^400 .*gregor connect install debezium-mariadb`)
	traces := fmt.Sprint(assert.Must(c.admin().ListTopics(t.Context())).Names(), c.records("connect-configs"))
	assert.Equal(t, "a topic or record about Java without a plug-in", strings.Contains(traces, "java"), false)

	n.install(mariaDB)
	a.want(`POST /connectors {"name":"j","config":`+javaConfig()+`}`, `^201 .*"type":"source"\} .*/connectors/j$`)
	a.await("/connectors/j/status", tasksOn(a, 1))
	for _, step := range [][2]string{
		{"GET /connectors", `^200 \["j","n"\]$`},
		{"GET /connectors?expand=status&expand=info", `"j":\{"info":.*MariaDb.*"status":.*RUNNING.*"n":\{"info"`},
		{"GET /gregor/status", `"name":"j".*"runtime":"java".*"name":"n"`},
		{"GET /connector-plugins", `numbers.*MariaDbConnector`},
		{"GET /connector-plugins/MariaDb/config", `^200 .*PASSWORD`},
		{"GET /connectors/j/config", `^200 \{"connector.class":"[\w.]+","name":"j","pin":"s3cret"\}$`},
		{"GET /connectors/j/tasks", `"schema.history.internal.kafka.topic":"connect-cluster-java-history-j"`},
		{"GET /connectors/j/tasks/0/status", `^200 \{"id":0,"state":"RUNNING"`},
		{"GET /connectors/j/tasks/1/status", `^404`},
		{"PUT /connectors/j/pause/", `"got":"PUT /connectors/j/pause"`},
		{"POST /connectors/j/tasks/x/restart", `^404`},
		{"POST /connectors/j/restart?includeTasks=true", `(RESTARTING.*){2}`},
		{"PATCH /connectors/j/offsets \ufeff[12345678901234567890]", `"body":"\[12345678901234567890\]"`},
		{`PATCH /connectors/j/config {"pin":null,"a":1}`, `^200 .*"config":\{"a":"1","connector.class":"[\w.]+","name":"j"\}`},
		{`PATCH /connectors/j/config {"gregor.isolation":"process"}`, `^400 .*has no effect on a Java connector`},
		{`PATCH /connectors/j/config {"value.converter":"AvroConverter"}`, `^400 .*gregor connect install avro`},
		{`PATCH /connectors/j/config {"value.converter.schemas.enable":true}`, `^200`},
		{"GET /connectors/j/tasks", `"value.converter":"[\w.]+JsonConverter",.*"value.converter.schemas.enable":"true"`},
		{`PATCH /connectors/n/config {"transforms":"t","transforms.t.type":"a.B"}`, `^400 .*needs a Java connector`},
		{"PATCH /connectors/none/config " + javaConfig(), `^404`},
		{"PUT /connectors/a%2Fb/config " + javaConfig(), `^400 .*needs a name without`},
		{"PUT /connectors/j/config " + numbersConfig(1), `^400 .*j is a Java connector`},
		{"PUT /connectors/n/config " + javaConfig(), `^400 .*n is a built-in connector`},
		{`PATCH /connectors/n/config {"gregor.runtime":"java"}`, `^400 .*n is a built-in connector`},
		{`PATCH /connectors/n/config {"gregor.runtime":"jvm"}`, `^400 .*must be java`},
		{"PUT /connectors/k/config " + javaConfig("fault", "invalid"), `^400 .*The pin \[hidden\] is invalid`},
		{"PUT /connectors/k/config " + numbersConfig(1), `^201`},
		{"DELETE /connectors/j", `^204`},
		{"GET /connectors/j", `^404`},
		{"PUT /connectors/j/config " + numbersConfig(1), `^201`},
	} {
		a.want(step[0], step[1])
	}

	child := a.child()
	assert.Equal(t, "the child's PATH", child.Path, "")
	assert.Equal(t, "mode of the child's file", assert.Must(os.Stat(child.File)).Mode(), 0o600)
	a.stop()
	assert.Equal(t, "signal to the child after the stop", syscall.Kill(child.PID, 0), error(syscall.ESRCH))
	_, err := os.Stat(child.File)
	assert.Equal(t, "the child's file is removed", os.IsNotExist(err), true)
}

func TestJavaIsChosenOverABuiltInClassOnlyOnRequest(t *testing.T) {
	a := newCluster(t).start(newJavaNode(t, "example.NumbersConnector").settings()...)
	a.want("PUT /connectors/a/config "+javaConfig("connector.class", "Numbers", "gregor.runtime", "java"), `^201`)
	a.want("GET /connectors/a/config", `"connector.class":"Numbers"`)
	a.want("GET /connectors/a/tasks", `"connector.class":"example.NumbersConnector"`)
	a.want("PUT /connectors/b/config "+numbersConfig(1), `^201`)
	a.want("GET /gregor/status", `"name":"a".*"runtime":"java".*"name":"b".*"behaviour"`)
	a.want(`PATCH /connectors/a/config {"gregor.runtime":null}`, `^400 .*a is a Java connector`)
}

func TestJavaSinkOfIcebergGetsItsControlTopic(t *testing.T) {
	c := newCluster(t)
	a := c.start(newJavaNode(t, "org.apache.iceberg.connect.IcebergSinkConnector").settings()...)
	for _, name := range []string{"first", "second"} {
		a.want("PUT /connectors/"+name+"/config "+javaConfig("connector.class", "IcebergSink"), `^201`)
	}
	assert.Equal(t, "the topic exists", assert.Must(c.admin().ListTopics(t.Context())).Has("control-iceberg"), true)
}

func TestJavaAndBuiltInConnectorsRaceForANameAtTwoWorkers(t *testing.T) {
	c := newCluster(t)
	workers := []api{c.start(newJavaNode(t, mariaDB).settings()...), c.start(newJavaNode(t).settings()...)}
	workers[1].eventually("PUT /connectors/j/config "+javaConfig(), `^201`)
	workers[1].want(`POST /connectors {"name":"j","config":`+numbersConfig(1)+`}`, `^409 .*as a Java connector`)

	for round := range 4 {
		var both sync.WaitGroup
		statuses := make([]string, 2)
		for i, config := range []string{javaConfig(), numbersConfig(1)} {
			request := fmt.Sprintf(`POST /connectors {"name":"c%d","config":%s}`, round, config)
			both.Go(func() { statuses[i] = workers[(round+i)%2].call(request)[:3] })
		}
		both.Wait()
		slices.Sort(statuses)
		assert.Equal(t, "statuses", statuses, []string{"201", "409"})
	}
}

func TestJavaNamesAreRepairedByTheNextLeader(t *testing.T) {
	c := newCluster(t)
	first := c.start(newJavaNode(t, mariaDB).settings()...)
	first.want("PUT /connectors/lost/config "+javaConfig("fault", "exit"), `^503 .*unknown whether the request took effect`)
	first.want("PUT /connectors/lost/config "+numbersConfig(1), `^409 .*is being created`)
	first.want("GET /connectors", `^200 \[\]$`)
	first.stop()

	next := c.start(newJavaNode(t, mariaDB).settings("heartbeat.interval.ms=20")...)
	next.eventually("PUT /connectors/lost/config "+numbersConfig(1), `^201`)

	// A child stores two connectors after their claims were given up.
	const childTopic = "connect-cluster-java-configs"
	for _, name := range []string{"late", "lost"} {
		c.put(childTopic, store.ConnectorRecord(name, map[string]string{"name": name, "connector.class": mariaDB}, ""))
	}
	next.await("/connectors/late", `^200 .*"type":"source"`)
	c.awaitRecord(childTopic, `target-state-lost .*STOPPED`)
}

func TestJavaPluginThatANodeLacks(t *testing.T) {
	c, lacking := newCluster(t), newJavaNode(t, otherJava)
	leader, other := c.start(lacking.settings()...), c.start(newJavaNode(t, mariaDB).settings()...)
	create := "PUT /connectors/j/config " + javaConfig()
	other.eventually(create, `^400 .*`+leader.id()+` lacks the class.*gregor connect install debezium-mariadb`)

	lacking.install(mariaDB)
	other.eventually(create, `^201`)

	lacking.uninstall(mariaDB)
	c.awaitRecord("connect-configs", `java-worker-`+leader.id()+` \{"child":"failed","problem":"connector j needs.*install debezium-mariadb`)
	assert.Equal(t, "the child that the leader calls", leader.child(), other.child())

	// When no node has the class, only its connector fails.
	other.stop()
	leader.await("/connectors/j/status", `(FAILED.*connector j needs the class.*){2}`)
	leader.want("GET /connectors/j/config", `^200 .*MariaDb`)
	leader.eventually("PUT /connectors/k/config "+javaConfig("connector.class", "Other"), `^201`)
	leader.await("/connectors/k/status", bothRun)
	c.awaitRecord("connect-configs", `java-worker-`+leader.id()+` \{"child":"ready".*"warning":"connector j needs`)

	// Without any plug-in there is no child.
	lacking.uninstall(otherJava)
	leader.await("/connectors/j/status", `(UNASSIGNED.*connector j needs the class.*){2}`)
	leader.eventually("PUT /connectors/j/pause", `^503 .*connector j needs the class`)
	leader.want("DELETE /connectors/j", `^204`)
}

func TestJavaWorkerThatEnds(t *testing.T) {
	c := newCluster(t)
	a := c.start(newJavaNode(t, mariaDB).settings()...)
	a.want("PUT /connectors/j/config "+javaConfig(), `^201`)
	assert.NoError(t, syscall.Kill(a.child().PID, syscall.SIGKILL))
	a.await("/connectors/j/status", `RUNNING.*restarted a short time ago.*signal: killed`)

	a.call("PUT /connectors/hog/config " + javaConfig("fault", "heap")) // It may end before it responds.
	a.await("/gregor/status", `"name":"j","connector":\{"state":"UNASSIGNED"[^}]*OutOfMemoryError[^}]*-Xmx2g[^}]*"worker_failed":true`)
	a.want("GET /health", `^200`)
	a.want("PUT /connectors/n/config "+numbersConfig(1), `^201`)
	c.limit.Store(3)
	c.awaitOutput(3)

	a.want("PUT /connectors/hog/stop", `^204`)
	a.await("/connectors/j/status", bothRun)
}

func TestJavaThatCannotRun(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct{ file, text, setting, want string }{
		"no Java":        {setting: "gregor.connect.java.home=testdata/none", want: `^503 .*no program java.*Install Java 17`},
		"old Java":       {file: "bin/java", text: "#!/bin/sh\necho 'java version \"1.8.0\"'", want: `^503 .*Java 8, which is too old`},
		"added jar":      {file: "worker/x.jar", want: `^503 .*x.jar was added.*gregor connect install`},
		"stray file":     {file: "plugins/a.zip", want: `^503 .*a.zip is not a complete installation`},
		"missing login":  {setting: "gregor.connect.java.client.config=testdata/none", want: `^503 .*client.config.*no such file`},
		"fixed property": {setting: "gregor.connect.java.worker.listeners=http://127.0.0.1:0", want: `^503 .*listeners cannot be set`},
		"limited paths":  {setting: "gregor.connect.paths=/srv", want: `^403 .*gregor.connect.java.allow=true`},
		"open port":      {setting: "listeners=http://127.0.0.1:0,http://0.0.0.0:0", want: `^403 .*without a login.*allow=true`},
		"not loaded":     {setting: "gregor.connect.java.allow=true", want: `^400 .*could not load the class example.Broken`},
	} {
		t.Run(name, func(t *testing.T) {
			c, n := newCluster(t), newJavaNode(t, "example.Broken")
			if test.file != "" {
				n.write(test.file, test.text)
			}
			a := c.start(n.settings(strings.Fields(test.setting)...)...)
			a.eventually("PUT /connectors/j/config "+javaConfig("connector.class", "Broken"), test.want)
			c.awaitRecord("connect-configs", `"child":"failed"|"warning"`)
			a.want("PUT /connectors/j/config "+numbersConfig(1), `^201`)
			a.await("/connectors/j/status", bothRun)
		})
	}
}

func TestJavaRightsSecretsAndAudit(t *testing.T) {
	n := newJavaNode(t, mariaDB)
	s := startSecured(t, n.settings()...)
	const path = "/connectors/pay-j"
	create := "PUT " + path + "/config " + javaConfig("fault", "login")
	s.admin.eventually(create, `^503 .*the Java worker has none.*gregor.connect.java.client.config`)

	s.user("java", "")
	s.allow("java", kmsg.ACLOperationAll, kmsg.ACLResourceTypeTopic, "connect-cluster-java-*")
	n.write("client.properties", "\ufeffsasl.mechanism=SCRAM-SHA-512\r\n"+
		`sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="java" password="pw";`)
	s.admin.eventually(create, `^201 .*s3cret`)
	s.admin.want("PUT /connectors/other/config "+javaConfig(), `^201`)
	s.admin.want("GET "+path+"/tasks", `"schema.history.internal.producer.sasl.jaas.config":"\$\{gregor:\w+\}"`)

	s.team.want("GET /connectors", `^200 \["pay-j"\]$`)
	s.team.await(path+"/status", `FAILED.*no luck with \[hidden\].*the server refuses \[hidden\]`)
	for _, view := range []string{path, path + "/config", path + "/tasks", "/connectors?expand=info&expand=status", "/gregor/status"} {
		if got := s.team.call("GET " + view); strings.Contains(got, "s3cret") || !strings.Contains(got, "[hidden]") {
			t.Errorf("%s: %s, want the pin hidden", view, got)
		}
	}
	for _, request := range []string{"PUT %s/pause", "PUT %s/resume", "POST %s/tasks/0/restart", "GET %s/offsets"} {
		s.team.want(fmt.Sprintf(request, path), `^200 .*"login":""`)
		s.team.want(fmt.Sprintf(request, "/connectors/other"), `^403`)
	}
	const validate = "PUT /connector-plugins/MariaDb/config/validate "
	for _, request := range []string{
		create, "PUT /connectors/pay-new/config " + javaConfig(), validate + javaConfig("name", "pay-j"), "PATCH " + path + "/config {}",
		"DELETE " + path, "PUT " + path + "/stop", "PATCH " + path + "/offsets {}", "DELETE " + path + "/offsets",
	} {
		s.team.want(request, `^403 .*ALTER on CLUSTER.*only allows to see`)
	}

	s.check(os.WriteFile(s.path("team/url"), []byte("s3cret"), 0o600))
	s.admin.want(validate+javaConfig("pin", "", "url", "${dir:"+s.path("team")+":url}"), `"value":"\$\{dir:.*\[hidden\] is no URL`)

	s.admin.want("PUT /connectors/write/config "+s.sink("pay", "", "file", n.path("worker/x.jar")), `^201`)
	s.admin.await("/connectors/write/status", `FAILED.*holds the server's own data`)

	const record = `"principal":"User:%s".*"request":"%s".*"resource":"pay-j",%s"outcome":"%s"`
	s.awaitFile("audit.log", fmt.Sprintf(record, "operator", "PUT /connectors/{name}/config", `"detail":"connector.class, fault, pin",`, "succeeded"))
	s.awaitFile("audit.log", fmt.Sprintf(record, "team", "DELETE /connectors/{name}", "", "denied"))
}

func TestAHiddenValueIsSentBackToJava(t *testing.T) {
	a := newCluster(t).start(newJavaNode(t, mariaDB).settings()...)
	const path = "/connectors/j/config"
	a.eventually("PUT "+path+" "+javaConfig("of.tomorrow", "other"), `^201`)
	a.eventually("PUT "+path+" "+javaConfig("pin", "[hidden]", "of.tomorrow", "[hidden]"), `^200`)
	a.want("PATCH "+path+` {"pin":"[hidden]1"}`, `^400 .*in place of \[hidden\]`)
	a.want("GET "+path, `"of.tomorrow":"other".*"pin":"s3cret"`)
}
