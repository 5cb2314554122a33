// SPDX-License-Identifier: Apache-2.0

package config

import (
	"slices"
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
