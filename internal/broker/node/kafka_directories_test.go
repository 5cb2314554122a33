// SPDX-License-Identifier: Apache-2.0

package node

import (
	"errors"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/node/takeover"
	"gregor/internal/config"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/kafkadir"
)

func TestARefusalOfKafkasDirectoryChangesNoFile(t *testing.T) {
	t.Parallel()
	for name, properties := range map[string]string{
		"ZooKeeper":                    "#\nbroker.id=1\nversion=0\ncluster.id=MzS6zHZrQcivDIC0TuTCZw\n",
		"a further directory of KRaft": "#\n#Fri Jan 01 09:00:00 UTC 2027\nnode.id=1\nversion=1\ncluster.id=MzS6zHZrQcivDIC0TuTCZw\n",
	} {
		mem := vfs.NewMem()
		assert.NoError(t, mem.MkdirAll("/kafka/orders-0"))
		assert.NoError(t, vfs.WriteFileAtomic(mem, "/kafka/meta.properties", []byte(properties)))
		assert.NoError(t, vfs.WriteFileAtomic(mem, "/kafka/.kafka_cleanshutdown", nil))
		before := kafkadir.Files(mem, "/", true)

		settings := assert.Must(config.Load(config.Options{SingleNode: true, Overrides: []string{
			"listeners=PLAINTEXT://127.0.0.1:0", "log.dirs=/new,/kafka", "gregor.http.listener=none"}}))
		if err := New(Config{Settings: settings, FS: mem}).Start(t.Context()); !errors.Is(err, takeover.ErrKafkaDirectory) {
			t.Errorf("%s: the start returned %v, want %v", name, err, takeover.ErrKafkaDirectory)
		}
		if _, err := OrderRepair(mem, "/kafka", true); !errors.Is(err, takeover.ErrKafkaDirectory) {
			t.Errorf("%s: the repair returned %v, want %v", name, err, takeover.ErrKafkaDirectory)
		}
		assert.Equal(t, name+": the files", kafkadir.Files(mem, "/", true), before)
	}
}
