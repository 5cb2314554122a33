// SPDX-License-Identifier: Apache-2.0

package server_test

import (
	"net/http"
	"strings"
	"testing"

	"gregor/internal/testing/await"
)

// TestCallsOfTools replays the requests of kcctl (KafkaConnectApi.java) and of Strimzi's operator
// (KafkaConnectApiImpl.java), with the statuses and fields that they rely on.
func TestCallsOfTools(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]func(*cluster) api{
		"standalone": (*cluster).startStandalone,
		"follower":   func(c *cluster) api { c.start(); return c.start() },
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			a := start(c)
			describeWorker(a)
			manageConnector(c, a)
			changeOffsets(c, a)
			restartFailed(c, a)
		})
	}
}

func (c *cluster) startStandalone() api {
	config := c.config()
	config.Standalone = true
	return c.launch(config)
}

func describeWorker(a api) {
	a.want("GET /", `^200 {"commit":".+","kafka_cluster_id":".{22}","version":"4\.4\.0"}$`)
	a.want("GET /connectors/", `^200 \[\]$`)
	a.want("GET /connector-plugins", `^200 \[({"class":"(numbers|example.NumbersConnector)","type":"source","version":"dev"},?){2}\]$`)
	a.want("GET /connector-plugins?connectorsOnly=false", `InsertField\$Value","type":"transformation"`)
	a.want("GET /connector-plugins/Numbers/config", `{"name":"topic","type":"STRING","required":true,"default_value":null,"importance":"HIGH"`)
	a.want(`PUT /connector-plugins/NumbersConnector/config/validate {"name":"n","connector.class":"example.NumbersConnector","topik":"t"}`,
		`^200 .*"name":"topic","value":null,"recommended_values":\[\],"errors":\["Missing required.*"topik".*"error_count":1`)
	a.want("GET /admin/loggers/", `"root":{"level":"INFO","last_modified":null}`)
	a.want(`PUT /admin/loggers/org.reflections {"level":"ERROR"}`, `^200 \["org.reflections"\]$`)
	a.want(`PUT /admin/loggers/io?scope=cluster {"level":"warn"}`, `^204$`)
	a.want("GET /admin/loggers/io", `^200 {"level":"WARN","last_modified":\d+}$`)
}

func manageConnector(c *cluster, a api) {
	const path = "/connectors/a%2D%3Eb%2F%C3%A4%20%3F" // a->b/ä ?
	create := `POST /connectors/ {"name":" a->b/ä ?","config":` + numbersConfig(1) + `}`
	a.want("GET "+path+"/config", `^404 {"error_code":404,"message":"Connector a->b/ä \? not found"}$`)
	a.want(create, `^201 {"name":"a->b/ä \?",.*"type":"source"} `+a.url+`/connectors/a-%3Eb%2F%C3%A4%20%3F$`)
	a.want(create, `^409 .*already exists`)
	a.await(path+"/status", `(RUNNING.*){2}`)
	a.want("PUT "+path+"/config "+numbersConfig(2), `^200 .*"tasks.max":"2"`)
	a.want("GET "+path+"/config", `"tasks.max":"2"`)
	a.await(path+"/status", `(RUNNING.*){3}`)
	a.want("GET "+path+"/tasks", `^200 .*"task.class":"example.NumbersTask".*"task":1`)
	a.want("GET /connectors?expand=status&expand=info", `"info":{"name".*"status":{"name"`)
	a.want("PUT "+path+"/pause", `^202$`)
	a.await(path+"/status", `(PAUSED.*){3}`)
	a.want("PUT "+path+"/resume", `^202$`)
	a.await(path+"/tasks/1/status", `^200 {"id":1,"state":"RUNNING","worker_id":"127.0.0.1:\d+","version":"dev"}$`)
	a.want("POST "+path+"/restart?includeTasks=false&onlyFailed=false", `^204$`)
	a.want("POST "+path+"/tasks/7/restart", `^404 .*Unknown task`)
	a.want("PATCH "+path+`/config {"tasks.max":null,"pin":"1234"}`, `^200 .*"pin":"1234","topic":"out"}`)
	a.await(path+"/tasks/1/status", `^404`)
	a.want("DELETE "+path, `^204$`)
	a.want("GET "+path+"/status", `^404`)
	c.awaitCount("open tasks", c.open.Load, 0)
}

func changeOffsets(c *cluster, a api) {
	const alter = `PATCH /connectors/n/offsets {"offsets":[{"partition":{"task":"n-0"},"offset":{"n":8}}]}`
	a.want(`POST /connectors {"name":"n","initial_state":"stopped","config":`+numbersConfig(1)+`}`, `^201`)
	a.await("/connectors/n/status", `STOPPED.*"tasks":\[\]`)
	a.want(alter, `^200 .*altered successfully`)
	c.limit.Store(10)
	a.want("PUT /connectors/n/resume", `^202$`)
	a.await("/connectors/n/offsets", `^200 {"offsets":\[{"partition":{"task":"n-0"},"offset":{"n":10}}\]}$`)
	c.awaitOutput(2)
	a.want(alter, `^400 .*must be in the STOPPED state`)
	a.await("/gregor/status", `"position_age_ms":\d+,"records":2`)

	a.await("/connectors/n/topics", `^200 {"n":{"topics":\["out"\]}}$`)
	a.want("PUT /connectors/n/topics/reset", `^202$`)
	a.want("GET /connectors/n/topics", `"topics":\[\]`)
	await.Match(c.t, func() string { c.limit.Add(1); return a.call("GET /connectors/n/topics") }, `"out"`)

	a.want("PUT /connectors/n/stop", `^204$`)
	a.want("DELETE /connectors/n/offsets", `^200 .*reset successfully`)
	c.awaitCount("open tasks", c.open.Load, 0)
	a.want("GET /connectors/n/offsets", `^200 {"offsets":\[\]}$`)
}

func restartFailed(c *cluster, a api) {
	c.broken.Store(true)
	a.want(`PUT /connectors/f/config {"connector.class":"numbers","topic":"out","gregor.restart":"never"}`, `^201`)
	a.await("/connectors/f/status", `RUNNING.*FAILED.*out of order`)
	c.broken.Store(false)
	// The leader, which responds, may not have read the failure yet.
	a.want("POST /connectors/f/restart?includeTasks=true&onlyFailed=true", `^202 {"name":"f".*"id":0,"state":"(RESTARTING|UNASSIGNED)"`)
	a.await("/connectors/f/status", `(RUNNING.*){2}`)
	a.want("GET /metrics", `kafka_connect_worker_task_count \d`)
}

func TestBadRequests(t *testing.T) {
	a := newCluster(t).startStandalone()
	const put = "PUT /connectors/n/config "
	for _, c := range [][2]string{
		{"GET /nothing", `^404 {"error_code":404`},
		{"DELETE /connectors", `^405 {"error_code":405`},
		{"PUT /connectors/n/pause", `^404`},
		{"POST /connectors/n/tasks/-1/restart", `^404`},
		{"GET /connector-plugins/Other/config", `^404 .*Unknown plugin`},
		{"PUT /connector-plugins/Other/config/validate " + numbersConfig(1), `^400 .*does not match`},
		{put, `^400 .*empty`},
		{put + "null", `^400`},
		{put + "{", `^400 .*not valid JSON`},
		{put + strings.Repeat("[", 100_000), `^400`},
		{put + `{"name":"n","config":{}}`, `^400 .*send just the configuration`},
		{put + `{"name":"m"}`, `^400 .*doesn't match`},
		{put + `{"connector.class":"io.Other"}`, `^400 .*io.Other`},
		{put + `{"connector.class":"numbers","tasks.max":0}`, `^400 .*the following 2 error\(s\):.*config/validate`},
		{put + numbersConfig(2_000_000_000), `^400 .*tasks.max`},
		{put + `{"x":"` + strings.Repeat("x", 600_000) + `"}`, `^413 .*the limit`},
		{"PUT /connectors/a%0Ab/config " + numbersConfig(1), `^400 .*control characters`},
		{"POST /connectors " + numbersConfig(1), `^400 .*Expected`},
		{`POST /connectors {"config":` + numbersConfig(1) + `}`, `^400 .*name`},
		{`POST /connectors {"name":"n","config":{},"initial_state":"FAILED"}`, `^400 .*initial_state`},
		{`PATCH /connectors/n/offsets {}`, `^400`},
		{`PUT /admin/loggers/root {"level":"LOUD"}`, `^404 .*invalid log level`},
		{"GET /connectors", `^200 \[\]$`},
		{put + "\ufeff" + numbersConfig(1) + "\r\n", `^201`},
	} {
		a.want(c[0], c[1])
	}
	a.with(http.Header{"Accept": {"text/xml"}}).want("GET /connectors", `^406`)
	a.with(http.Header{"Content-Type": {"text/plain"}}).want(put+"{}", `^415`)
	a.with(signed("HmacSHA256")).want("PUT /connectors/n/fence", `^503 .*session key`)
}

func signed(algorithm string) http.Header {
	return http.Header{"X-Connect-Authorization": {"d3Jvbmc="}, "X-Connect-Request-Signature-Algorithm": {algorithm}}
}
