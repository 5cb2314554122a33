// SPDX-License-Identifier: Apache-2.0

//go:build unix

package server_test

import (
	"os"
	"strings"
	"testing"

	"gregor/internal/config/servicetopic"
	"gregor/internal/service/connect/plugindir"
	"gregor/internal/testing/assert"
)

func TestJavaAndBuiltInConnectorsHaveWarnings(t *testing.T) {
	a := newCluster(t).start(newJavaNode(t, mariaDB, "example.NumbersConnector").settings()...)
	shadowed := strings.Replace(numbersConfig(1), "{", `{"errors.tolerence":"all",`, 1)
	for _, step := range [][2]string{
		{"PUT /connectors/j/config " + javaConfig("pim", "1", "database.port", "1"), `^201`},
		{"GET /gregor/connectors/j/warnings", `^200 \{"warnings":\["pim is not [^"]*did you mean pin\?","value.converter writes decimals.*NUMERIC"\]`},
		{`PATCH /connectors/j/config {"pim":null,"value.converter.decimal.format":"NUMERIC"}`, `^200`},
		{"GET /gregor/connectors/j/warnings", `^200 \{"warnings":\[\]\}$`},
		{`PATCH /connectors/j/config {"value.converter":"JsonConverter"}`, `^200`},
		{"GET /gregor/connectors/j/warnings", `^200 \{"warnings":\[\]\}$`},
		{`PATCH /connectors/j/config {"value.converter.replace.null.with.default":"true"}`, `^200`},
		{"GET /gregor/connectors/j/warnings", `^200 \{"warnings":\["value.converter turns NULL[^"]*"\]\}$`},
		{"PUT /connectors/n/config " + shadowed, `^201`},
		{"GET /gregor/connectors/n/warnings", `did you mean errors.tolerance\?",".*example.NumbersConnector.*gregor.runtime=java"\]`},
		{`PUT /connectors/m/config {"connector.class":"Numbers","tasks.max":"x"}`, `(?s)^400 .*tasks.max.*gregor.runtime=java`},
		{"GET /gregor/connectors/none/warnings", `^404`},
	} {
		a.want(step[0], step[1])
	}
}

func TestJavaAndBuiltInWorkersCreateOnlyListedTopics(t *testing.T) {
	c := newCluster(t)
	a := c.start(newJavaNode(t, "org.apache.iceberg.connect.IcebergSinkConnector").settings("group.id=etl")...)
	a.want("PUT /connectors/j/config "+javaConfig("connector.class", "IcebergSink"), `^201`)

	topics := assert.Must(c.admin().ListTopics(t.Context()))
	assert.Equal(t, "the Java workers have their topics", topics.Has("etl-java-configs"), true)
	for _, name := range topics.Names() {
		isListed := servicetopic.List{}.Kind(name, topics.Has) != servicetopic.None
		assert.Equal(t, "the list knows "+name, isListed, name != "out")
	}
}

func TestJavaWorkerGetsAnInstalledProvider(t *testing.T) {
	c, n := newCluster(t), newJavaNode(t, mariaDB)
	a := c.start(n.settings("config.providers=vault,env", "config.providers.vault.class=acme.Vault",
		"config.providers.env.class=EnvVarConfigProvider", "header.converter.note=${env:PATH}")...)
	create := "PUT /connectors/j/config " + javaConfig("token", "${vault:db:token}")
	a.eventually(create, `^503 .*acme.Vault, which is no config provider of an installed plug-in`)
	a.want("PUT /connectors/n/config "+numbersConfig(1), `^201`)
	a.await("/connectors/n/status", bothRun)

	n.add("plugins/vault", plugindir.Class{Name: "acme.Vault", Type: plugindir.ProviderType})
	a.eventually(create, `^201`)
	properties := string(assert.Must(os.ReadFile(a.child().File)))
	for _, line := range []string{"config.providers=vault,env,gregor", "class=acme.Vault", "header.converter.note=/"} {
		assert.Equal(t, "the child has "+line, strings.Contains(properties, line), true)
	}
}
