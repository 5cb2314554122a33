// SPDX-License-Identifier: Apache-2.0

package takeover

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/testing/assert"
	k "gregor/internal/testing/kafkadir"
)

func TestATopicWhoseIDZooKeeperHasLostIsRefused(t *testing.T) {
	// The next controller of Kafka gives such a topic a new id.
	for _, id := range []string{"", meta.FormatUUID(meta.UUID{9})} {
		d := k.FormatForZooKeeper(t, vfs.NewMem(), "/a", 1)
		d.Log("orders-0", ordersID)
		d.Records("orders-0", 0, 0, 10, 0, "v")
		tree := k.ZooKeeper{
			"/cluster/id": `{"id":"` + k.Cluster + `"}`, "/brokers/ids": "",
			"/brokers/topics/orders": `{"topic_id":"` + id + `","partitions":{"0":[1]}}`,
		}
		node := func() *Takeover {
			node := newTakeover(d.FS, "log.dirs=/a", "zookeeper.connect=zk:2181")
			node.cfg.ZooKeeper = func([]string) (ZooKeeper, error) { return tree, nil }
			return node
		}

		const refused = "error: would come up empty: orders."
		assert.Result(t, "the dry run", "", errors.Join(assert.Must(node().Check(t.Context())).Refusals...), refused)
		assert.Result(t, "the start", "", start(node()), refused)
		assert.NoError(t, d.FS.Remove("/a/orders-0/partition.metadata"))
		assert.Result(t, "the start after the remedy", "", start(node()), "")

		d.Log("orders-0", ordersID)
		assert.Result(t, "a takeover that has begun", "", start(node()), "")
	}
}

func TestOnlyTheMoveOfAnExistingReplicaIsRefused(t *testing.T) {
	for _, c := range []struct {
		log  string
		id   meta.UUID
		want string
	}{
		{"orders-0", ordersID, "error: unfinished move"}, {"orders-0", meta.UUID{}, "error: unfinished move"},
		{"orders-0", meta.UUID{9}, ""}, {"orders-7", ordersID, ""}, {"deleted-0", meta.UUID{9}, ""},
	} {
		mem, _, b := kafkaNode(t)
		b.Log(c.log+"."+strings.Repeat("0f", 16)+"-future", c.id)
		assert.Result(t, fmt.Sprint(c.log, c.id), "", start(newTakeover(mem)), c.want)
	}
}

func TestTheRefusalOfOldFormatsListsAllTopics(t *testing.T) {
	mem, a, b := kafkaNode(t)
	topics := strings.Fields("__consumer_offsets a b c d e f g h i j k")
	for i, topic := range topics {
		[]*k.Dir{a, b}[i%2].Append(topic+"-0/"+k.FirstSegment, []byte{11: 14, 12: 1, 16: 1, 25: 0})
	}

	err := errors.Join(assert.Must(newTakeover(mem).Check(t.Context())).Refusals...)
	assert.Result(t, "the topics", "", err, "error: format 0 or 1: "+strings.Join(topics, ", ")+".")
	assert.Result(t, "the remedy", "", start(newTakeover(mem)), "error: Keep __consumer_offsets")
}

func TestTheClusterIDIsReadByJavasRules(t *testing.T) {
	for line, want := range map[string]string{
		`cluster.id=YWJjZA\=\=`: "YWJjZA==", "cluster.id : a\\:b\r\n": "a:b", `cluster.id=\u00e9\\`: `é\`,
		`cluster.id=a\nb`: "error: has a line break", `cluster.id=\u00`: "error: malformed",
	} {
		mem, a, b := kafkaNode(t)
		a.Append(metaProperties, []byte(line))
		b.Append(metaProperties, []byte(line))
		node, got := newTakeover(mem), ""
		err := start(node)
		if err == nil {
			got = assert.Must(node.Image()).ClusterID()
		}
		assert.Result(t, line, got, err, want)
	}
}

func TestAnEpochAboveThatOfTheMetadataIsLoweredOnlyIfTheMetadataIsNewer(t *testing.T) {
	for idle, isLowered := range map[time.Duration]bool{0: false, time.Hour: true} {
		synctest.Test(t, func(t *testing.T) {
			mem, a, _ := kafkaNode(t)
			a.Records("orders-0", 0, 10, 20, 5, "v")
			time.Sleep(idle)
			a.Metadata(1, k.Broker(2, "two:9092"))

			assert.NoError(t, start(newTakeover(mem, "controller.quorum.voters=1@one:9092")))
			segment := assert.Must(mem.Stat("/a/gregor.data/orders-0/" + k.FirstSegment))
			assert.Equal(t, fmt.Sprint("the segment is a copy after ", idle), !vfs.IsLinked(segment), isLowered)
		})
	}
}
