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
	assert.NoError(t, installed[:2].checkCovers(claims))
	assert.Result(t, "without the connector", "", installed[1:].checkCovers(claims), "error: gregor connect install debezium-mysql")
	assert.Result(t, "without the transform", "", installed[:1].checkCovers(claims), "error: connector shop needs the class a.Mask")
}
