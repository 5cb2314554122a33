// SPDX-License-Identifier: Apache-2.0

package java

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/connect"
	"gregor/internal/client"
	"gregor/internal/service/connect/herder"
	"gregor/internal/service/connect/plan"
	"gregor/internal/service/connect/store"
	"gregor/internal/service/connect/task"
	"gregor/internal/testing/assert"
)

var testLogin = connect.Config{
	"bootstrap.servers": "b:9092",
	"sasl.jaas.config":  `org.apache.kafka.common.security.scram.ScramLoginModule required username="java" password="pw";`,
}

func TestWorkerProperties(t *testing.T) {
	got := assert.Must(workerProperties(connect.Config{
		"group.id": "g", "producer.linger.ms": "7", "producer.ssl.keystore.location": "own.p12", "ssl.keystore.location": "own.p12",
		"config.providers": "f", "config.providers.f.class": "FileConfigProvider", "config.providers.f.param.allowed.paths": "/s",
		"offset.flush.interval.ms": "1", workerPrefix + "offset.flush.interval.ms": "2", "offset.storage.topic": "own",
	}, testLogin))
	for name, want := range map[string]string{
		"group.id": "g-java", "offset.storage.topic": "g-java-offsets", "offset.flush.interval.ms": "2", "producer.linger.ms": "7",
		"producer.ssl.keystore.location": "", "ssl.keystore.location": "", "admin.sasl.jaas.config": testLogin["sasl.jaas.config"],
		"config.providers.f.class": providersPackage + "FileConfigProvider", "config.providers.f.param.allowed.paths": "/s",
		"value.converter.schemas.enable": "false", "value.converter.replace.null.with.default": "false",
	} {
		assert.Equal(t, name, got[name], want)
	}
}

func TestOnlyAllowedVariablesArePassed(t *testing.T) {
	settings := connect.Config{
		envSetting: "LISTED", "config.providers": "env,all", "config.providers.all.class": envProvider,
		"config.providers.env.class": envProvider, "config.providers.env.param.allowlist.pattern": "DB_.*",
	}
	own := []string{"TZ=UTC", "LISTED=1", "DB_PIN=2", "MY_DB_PIN=3", "JAVA_TOOL_OPTIONS=4"}
	got := environmentOf(settings, own, connect.Config{"a.b": "5"})
	assert.Equal(t, "environment", got, []string{"TZ=UTC", "LISTED=1", "DB_PIN=2", "GREGOR_CLIENT_A_B=5"})

	assert.NoError(t, checkVariables(settings, connect.Config{"url": "${env:DB_PIN}@${all:LISTED}"}))
	assert.Result(t, "another variable", "", checkVariables(settings, connect.Config{"url": "${all:HOME}"}), "error: the variable HOME")
}

func TestTheLoginGoesOnlyToOwnAddresses(t *testing.T) {
	values := slices.Collect(maps.Keys(clientValues(testLogin, "https://r")))
	for _, test := range []struct{ class, address, login string }{
		{"io.debezium.connector.mysql.MySqlConnector", "schema.history.internal.kafka.bootstrap.servers", "schema.history.internal.consumer.sasl.jaas.config"},
		{"org.apache.iceberg.connect.IcebergSinkConnector", "iceberg.kafka.bootstrap.servers", "iceberg.kafka.sasl.jaas.config"},
		{"example.Any", "value.converter.schema.registry.url", "value.converter.basic.auth.user.info"},
	} {
		plain := connect.Config{"name": "a b", "value.converter": "gregor.connect.AvroConverter"}
		for _, sent := range []connect.Config{plain, plain.With(test.address, "elsewhere")} {
			complete := maps.Clone(sent)
			defaults{complete, values, "g-java"}.addFor(test.class)
			noteSent(complete, sent)
			assert.Equal(t, test.login+" is added", strings.HasPrefix(complete[test.login], "${gregor:"), !sent.Has(test.address))
			assert.Equal(t, "the configuration as it is shown", asSent(complete), map[string]string(sent))
		}
	}
}

func TestTheNodesKeyIsNoLogin(t *testing.T) {
	keys := t.TempDir()
	r := &Runtime{options: Options{Node: func() task.NodeState { return task.NodeState{Credentials: []string{keys}} }}}
	assert.Result(t, "login", "", r.completeAtNode(client.Properties{"ssl.keystore.location": keys + "/."}), "error: own key store")
}

func TestAJobRunsOnlyWhileItsChildDoes(t *testing.T) {
	j := plan.Job{Connector: "c"}
	stored := statuses{}.after([]store.Record{
		store.Status{State: store.Running, WorkerID: "h:1", Generation: 2}.Record(j),
		store.Status{State: store.Unassigned, WorkerID: "previous:1", Generation: 1}.Record(j),
	})
	for name, test := range map[string]struct {
		report store.JavaReport
		want   string
	}{
		"ready":                  {store.JavaReport{State: store.JavaReady, Address: "h:1"}, store.Running},
		"failed":                 {store.JavaReport{State: store.JavaFailed, Address: "h:1"}, store.Unassigned},
		"replaced":               {store.JavaReport{State: store.JavaReady, Address: "h:2"}, store.Unassigned},
		"replaced on a set port": {store.JavaReport{State: store.JavaReady, Address: "h:1", Stale: stored.leftBy("h:1")}, store.Unassigned},
	} {
		assert.Equal(t, name, stored.of(j, workers{{"w", test.report}}).State, test.want)
	}
}

func TestAWorkerOfAnEarlierReleasePreventsSaving(t *testing.T) {
	all := workers{{"new", store.JavaReport{State: store.JavaReady}}, {id: "old"}}
	assert.Result(t, "check", "", all.checkCanRun(nil), "error: The worker old does not tell")
}

func TestDeletionIsNotForwardedToAnEarlierRelease(t *testing.T) {
	r := New(Options{Herder: assert.Must(herder.New(herder.Options{WorkerID: "new"}))})
	r.members.Store(members{ids: []string{"new", "old"}, at: time.Now()})
	assert.Result(t, "deletion", "", r.Delete(t.Context(), "c"), "error: The worker old does not tell")
}
