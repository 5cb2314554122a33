// SPDX-License-Identifier: Apache-2.0

package takeover

import (
	"errors"
	"path/filepath"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/testing/assert"
)

func put(t testing.TB, fsys vfs.FS, path, content string) {
	t.Helper()
	assert.NoError(t, fsys.MkdirAll(filepath.Dir(path)))
	assert.NoError(t, vfs.WriteFileAtomic(fsys, path, []byte(content)))
}

func TestKafkasDirectoriesAreToldFromGregors(t *testing.T) {
	const (
		byJava       = "#\n#Fri Jan 01 09:00:00 UTC 2027\nversion=1\nnode.id=1\n"
		byGregor     = "#\nversion=1\nnode.id=1\n"
		forZooKeeper = "#\r\nbroker.id=1\r\nversion=0\r\n"
		segment      = "orders-0/00000000000000000000.log"
	)
	for _, c := range []struct {
		name, properties string
		files            []string
		want             source
	}{
		{"an empty directory", "", nil, ""},
		{"a metadata log of Kafka", byJava, []string{metadataLog + "/quorum-state"}, kraft},
		{"a further directory of Kafka", byJava, []string{segment}, kraft},
		{"a topic with a name like Gregor's files", byJava, []string{"gregor-events-0/partition.metadata"}, kraft},
		{"a broker with ZooKeeper", forZooKeeper, nil, zooKeeper},
		{"the same after a refused start", forZooKeeper, []string{segment, "gregor-durable-points"}, zooKeeper},
		{"the same after Gregor has served it", forZooKeeper, []string{segment, "gregor-boot"}, ""},
		{"only formatted by Kafka's tool", byJava, []string{"bootstrap.checkpoint"}, ""},
		{"formatted by Kafka's tool, and used by Gregor", byJava, []string{segment, "gregor-durable-points"}, ""},
		{"the same with only the metadata log left", byJava, []string{segment, metadataLog + "/gregor-quorum-state"}, ""},
		{"Gregor's directory that has lost files", byGregor, []string{segment}, ""},
	} {
		fsys := vfs.NewMem()
		if c.properties != "" {
			put(t, fsys, "/data/"+metaProperties, c.properties)
		}
		for _, name := range c.files {
			put(t, fsys, "/data/"+name, "")
		}

		assert.Equal(t, c.name, recognize(fsys, "/data"), c.want)
		assert.Equal(t, c.name+" is refused", errors.Is(Refuse(fsys, []string{"/empty", "/data"}), ErrKafkaDirectory), c.want != "")
	}
}

func TestATakeoverNeedsKafkasData(t *testing.T) {
	mem, _, _ := kafkaNode(t)
	want := func(what, failure string, settings ...string) {
		t.Helper()
		assert.Result(t, what, "", start(newTakeover(mem, settings...)), failure)
	}

	want("another directory", "error: Kafka's data is not in /c", "log.dirs=/c")
	want("another directory without the setting", "", "log.dirs=/c", "gregor.kafka.takeover=false")
	want("Kafka's directories", "")
	startAndJoin(t, mem)
	assert.NoError(t, Finish(mem, bothPaths, agree))
	want("after finishing", "")
}
