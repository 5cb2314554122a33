// SPDX-License-Identifier: Apache-2.0

package java

import (
	"testing"

	"gregor/connect"
	"gregor/internal/service/connect/store"
	"gregor/internal/testing/assert"
)

func TestANodeNeedsEveryInstalledClassThatAConnectorUses(t *testing.T) {
	const mysql = "io.debezium.connector.mysql.MySqlConnector"
	installed := classes{
		{Class: mysql, Type: "source"}, {Class: "a.Mask", Type: "transformation"}, {Class: "a.Unused", Type: "transformation"},
	}
	needs := installed.neededBy(connect.Config{
		"connector.class": "MySqlConnector", "value.converter": "org.apache.kafka.connect.json.JsonConverter",
		"transforms": "first,second", "transforms.first.type": "a.Mask", "transforms.second.type": "a.Mask",
		"transforms.off.type": "a.Unused",
	})
	assert.Equal(t, "the needed classes", needs, []string{"a.Mask", mysql})

	claims := map[string]store.JavaClaim{"shop": {Needs: needs}}
	assert.NoError(t, installed[:2].missingFor(claims).err())
	assert.Result(t, "without the connector", "", installed[1:].missingFor(claims).err(), "error: gregor connect install debezium-mysql")
	assert.Result(t, "without the transform", "", installed[:1].missingFor(claims).err(), "error: connector shop needs the class a.Mask")
}

func TestAChildStaysOutOnlyForABetterOne(t *testing.T) {
	claims := map[string]store.JavaClaim{"a": {Needs: []string{"A"}}, "b": {Needs: []string{"B"}}, "c": {Needs: []string{"C"}}}
	own := classes{{Class: "A"}}.missingFor(claims)
	for name, c := range map[string]struct {
		state   store.JavaState
		crash   string
		classes classes
		want    bool
	}{
		"has more":              {store.JavaReady, "", classes{{Class: "A"}, {Class: "B"}}, true},
		"has more, and starts":  {store.JavaStarting, "", classes{{Class: "A"}, {Class: "B"}}, true},
		"has more, and crashes": {store.JavaStarting, "killed", classes{{Class: "A"}, {Class: "B"}}, false},
		"has more, and failed":  {store.JavaFailed, "", classes{{Class: "A"}, {Class: "B"}}, false},
		"has the same":          {store.JavaReady, "", classes{{Class: "A"}}, false},
		"has others":            {store.JavaReady, "", classes{{Class: "B"}, {Class: "C"}}, false},
	} {
		other := worker{"w", store.JavaReport{State: c.state, Crash: c.crash, Plugins: []store.JavaPlugin{{Classes: c.classes}}}}
		assert.Equal(t, "it stays out for a worker that "+name, workers{other}.hasBetterThan(own, claims), c.want)
	}
}
