// SPDX-License-Identifier: Apache-2.0

package config

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gregor/internal/testing/assert"
)

func TestATakeoverAcceptsTheSettingsForZooKeeper(t *testing.T) {
	file := []string{"zookeeper.connect=a:2181/k", "zookeeper.set.acl=false", "authorizer.class.name=" + ZooKeeperAuthorizers[0]}
	_, err := Load(Options{Overrides: file})
	assert.Result(t, "without the setting", "", err, "error: "+Takeover+"=true")

	s := assert.Must(Load(Options{Overrides: file, Environ: []string{"GREGOR_KAFKA_TAKEOVER=true", "GREGOR_KAFKA_TAKEOVER_LOST_CONTROLLERS=2, 5"}}))
	assert.Equal(t, "ZooKeeper", s.ZooKeeper(), "a:2181/k")
	assert.Equal(t, "access control", s.Broker().Security.Authorizer, true)
	assert.Equal(t, "lost controllers", s.LostKafkaControllers(), []int32{2, 5})

	_, err = Load(Options{Overrides: []string{TakeoverLostControllers + "=kafka-2"}})
	assert.Result(t, "a name in the place of an id", "", err, "error: node ids")
}

func TestRelocatedDirectoriesOutlastDynamicChanges(t *testing.T) {
	live := NewLive(assert.Must(Load(Options{Overrides: []string{"log.dirs=/a,/b"}})))
	assert.NoError(t, live.Relocate(map[string]string{"/a": "/a/home"}))
	for _, cordoned := range []string{"/a", "/a/home"} {
		assert.Equal(t, "problems", live.Apply(nil, map[string]string{CordonedDirs: cordoned}), nil)
		b := live.Broker()
		assert.Equal(t, "the directories", append(b.LogDirs, b.MetadataLogDir, b.CordonedDirs[0]),
			[]string{"/a/home", "/b", "/a/home", "/a/home"})
	}
	assert.Equal(t, "Kafka's files are kept from connectors", slices.Contains(live.Settings().Files().Data, "/a"), true)
}

func TestMetricReportersOnlyCauseAWarning(t *testing.T) {
	for _, name := range []string{"metric.reporters", "kafka.metrics.reporters"} {
		s := assert.Must(Load(Options{Overrides: []string{name + "=com.example.Reporter"}}))
		assert.Equal(t, name, s.Warnings(), []string{name + "=com.example.Reporter (--override) has no effect in Gregor"})
	}
}

func TestAGeneratedBrokerIDIsKept(t *testing.T) {
	dir := t.TempDir()
	assert.NoError(t, os.WriteFile(filepath.Join(dir, "meta.properties"), []byte("version=0\nbroker.id=1001\n"), 0o600))
	for _, c := range []struct{ file, want string }{
		{"broker.id=-1", "1001"},
		{"broker.id=-1\nnode.id=7", "7"},
		{"broker.id=7\nnode.id=-1", "7"},
		{"zookeeper.connect=zk:2181\n" + Takeover + "=true", "1001"},
		{"", "1"},
		{"broker.id=-2", "error: node.id"},
		{"broker.id=-1\nlog.dirs=" + filepath.ToSlash(t.TempDir()), "error: node.id"},
	} {
		got := ""
		s, err := load(t, "log.dirs="+filepath.ToSlash(dir)+"\n"+c.file, Options{})
		if err == nil {
			got = fmt.Sprint(s.Broker().NodeID)
		}
		assert.Result(t, c.file, got, err, c.want)
	}
}

func TestAJAASFileIsReadOnlyIfTheNodeNeedsIt(t *testing.T) {
	login := func(user string) string {
		return `org.apache.kafka.common.security.plain.PlainLoginModule required username="` + user + `" password="secret";`
	}
	const listeners = "listeners=A://:1,B://:2\nlistener.security.protocol.map=A:SASL_PLAINTEXT,B:SASL_PLAINTEXT\n" +
		"inter.broker.listener.name=A\nsasl.enabled.mechanisms=PLAIN\nsasl.mechanism.inter.broker.protocol=PLAIN\n"
	ofA, ofB := LoginProperty("A", Plain)+"="+login("a")+"\n", LoginProperty("B", Plain)+"="+login("b")+"\n"
	general := "KafkaServer {\r\n" + login("all") + "\r\n};\r\n"

	for _, c := range []struct{ name, properties, file, want string }{
		{"one entry", "", "\ufeff" + general, "all all true"},
		{"a listener's entry", "", general + "b.KafkaServer {" + login("own") + "};", "all own true"},
		{"a property", ofA, general, "a all true"},
		{"a file that is not needed", ofA + ofB, "{", "a b false"},
		{"a damaged file", ofA, strings.TrimSuffix(general, "};\r\n"), "error: which KAFKA_OPTS names: line 2"},
		{"a client's file", "", "KafkaClient {" + login("client") + "};", "error: must name its users"},
	} {
		path, got := filepath.Join(t.TempDir(), "jaas.conf"), ""
		assert.NoError(t, os.WriteFile(path, []byte(c.file), 0o600))
		s, err := load(t, listeners+c.properties, Options{Environ: []string{"KAFKA_OPTS=-Djava.security.auth.login.config=" + path}})
		if err == nil {
			at := s.Broker().Security.SASL
			got = fmt.Sprint(at["A"].OwnName(Plain), " ", at["B"].OwnName(Plain), " ", slices.Contains(s.Confidential(), path))
		}
		assert.Result(t, c.name, got, err, c.want)
	}
}
