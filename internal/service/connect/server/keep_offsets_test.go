// SPDX-License-Identifier: Apache-2.0

//go:build unix

package server_test

import (
	"math"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/brokertest"
	"gregor/connect"
	"gregor/internal/service/connect/plugindir"
	"gregor/internal/testing/await"
)

func TestAStoppedSinkKeepsItsOffsetsWithItsOwnRights(t *testing.T) {
	s := startSecured(t)
	config := s.sink("pay", "team/out", "consumer.override.group.id", "custom")
	s.team.want(`POST /connectors {"name":"pay-a","initial_state":"STOPPED","config":`+config+"}", `^201`)
	s.team.await("/gregor/status", `"warning":"the sink's offsets may expire.*group custom: GROUP_AUTHORIZATION_FAILED`)

	s.allow("team", kmsg.ACLOperationRead, kmsg.ACLResourceTypeGroup, "custom")
	s.team.awaitNoWarning()
}

func (a api) awaitNoWarning() {
	await.Until(a.t, "the end of the warning", func() (bool, string) {
		status := a.call("GET /gregor/status")
		isIdle := strings.Contains(status, "STOPPED") || strings.Contains(status, "FAILED")
		return isIdle && !strings.Contains(status, `"warning"`), status
	})
}

func TestAStoppedSinkWarnsIfTheBrokerCannotKeepItsOffsets(t *testing.T) {
	c := newCluster(t)
	c.broker.Fail(kmsg.Heartbeat, kerr.UnknownMemberID, math.MaxInt32) // Kafka answers so.
	config := c.config()
	config.Standalone = true
	config.Plugins = []connect.Plugin{{Name: "idle", Sink: func() connect.Sink { return &idleSink{} }}}
	a := c.launch(config)
	a.want(`POST /connectors {"name":"n","initial_state":"STOPPED","config":{"connector.class":"idle","topics":"out"}}`, `^201`)
	a.await("/gregor/status", `"warning":"the sink's offsets may expire after offsets.retention.minutes.*Apache Kafka`)
}

func TestJavaSinkKeepsItsOffsetsInTheClusterThatItReads(t *testing.T) {
	c, other := newCluster(t), brokertest.Start(t)
	other.Fail(kmsg.Heartbeat, kerr.UnknownMemberID, math.MaxInt32)
	n := newJavaNode(t)
	n.add(plugindir.PluginsFolder+"/sink", plugindir.Class{Name: "example.SinkConnector", Type: "sink"})
	a := c.start(n.settings()...)
	config := javaConfig("connector.class", "example.SinkConnector", "topics", "out", "fault", "login",
		"consumer.override.bootstrap.servers", other.Addr())
	a.want("PUT /connectors/j/config "+config, `^201`)
	a.await("/gregor/status", `"warning":"the sink's offsets may expire.*Apache Kafka`)

	a.want(`PATCH /connectors/j/config {"consumer.override.bootstrap.servers":null}`, `^200`)
	a.awaitNoWarning()
}
