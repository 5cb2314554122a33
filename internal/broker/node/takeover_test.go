// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/node/takeover"
	"gregor/internal/config"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/internal/testing/kafkadir"
	"gregor/internal/testing/seeds"
)

const agreesToTakeover = config.Takeover + "=true"

var kafkasTopic = meta.UUID{1}

// valuesOfOrders reads a number of records from the beginning of the topic orders.
func valuesOfOrders(t *testing.T, n *Node, count int) (values []string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), await.Limit)
	defer cancel()
	c := client(t, n, kgo.ConsumeTopics("orders"), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	defer c.Close()
	for len(values) < count {
		fetches := c.PollFetches(ctx)
		if ctx.Err() != nil {
			t.Fatalf("read %d of %d records", len(values), count)
		}
		fetches.EachRecord(func(r *kgo.Record) { values = append(values, string(r.Value)) })
	}
	return values
}

func numbered(prefix string, first, next int) (values []string) {
	for i := first; i < next; i++ {
		values = append(values, fmt.Sprint(prefix, i))
	}
	return values
}

func singleKafka(t *testing.T) *vfs.Mem {
	mem := vfs.NewMem()
	d := kafkadir.Format(t, mem, "/data", 1)
	d.Metadata(1, kafkadir.Broker(1, "kafka:9092"), kafkadir.Topic("orders", kafkasTopic), kafkadir.Partition(kafkasTopic, 0, 3, 1))
	d.Log("orders-0", kafkasTopic)
	d.Records("orders-0", 0, 0, 20, 3, "v")
	assert.NoError(t, mem.SyncFS("/"))
	return mem
}

func TestOneNodeTakesOverAndGoesBack(t *testing.T) {
	t.Parallel()
	mem := singleKafka(t)
	before := kafkadir.Files(mem, "/data", false)

	n := start(t, mem, "/data", agreesToTakeover)
	assert.Equal(t, "the cluster", n.Image().ClusterID(), kafkadir.Cluster)
	c := client(t, n, kgo.DefaultProduceTopic("orders"))
	assert.NoError(t, c.ProduceSync(t.Context(), kgo.StringRecord("v20")).FirstErr())
	assert.Must(kadm.NewClient(c).CreateTopic(t.Context(), 1, 1, nil, "later"))
	c.Close()
	n.Kill()

	n = start(t, mem, "/data")
	assert.Equal(t, "the records", valuesOfOrders(t, n, 21), numbered("v", 0, 21))
	assert.Equal(t, "directories with Kafka's files", len(n.kafkaFiles()), 1)
	stop(t, n)

	assert.NoError(t, takeover.Undo(mem, []string{"/data"}, "", func(u takeover.Undoing) error {
		assert.Equal(t, "what is discarded", u.Discarded, []string{"new records in orders: 1", "new topics: later"})
		return nil
	}))
	assert.Equal(t, "Kafka's files", kafkadir.Files(mem, "/data", false), before)
}

func TestALostMetadataLogIsNotReplacedByKafkas(t *testing.T) {
	t.Parallel()
	mem := singleKafka(t)
	stop(t, start(t, mem, "/data", agreesToTakeover))
	assert.NoError(t, mem.RemoveAll("/data/gregor.data/"+kafkadir.MetadataLog))

	settings := assert.Must(config.Load(config.Options{SingleNode: true, Overrides: []string{
		"listeners=PLAINTEXT://127.0.0.1:0", "log.dirs=/data", "gregor.http.listener=none", agreesToTakeover}}))
	assert.Result(t, "the start", "", New(Config{Settings: settings, FS: mem}).Start(t.Context()),
		"error: repair-metadata /data/gregor.data")
}

// The tests of package takeover cut the power until the homes exist. This one goes on to the first request.
func TestAPowerCutWhileTheClusterIsFoundedLosesNothing(t *testing.T) {
	t.Parallel()
	random, mem := seeds.Random(t), singleKafka(t)
	before := kafkadir.Files(mem, "/data", false)
	var clones []*vfs.Mem
	faulty := vfs.NewFaulty(mem)
	faulty.Trace(func(c vfs.Call) { // The calls do not overlap.
		_, err := mem.Stat("/data/gregor.data")
		if err == nil && c.Op&(vfs.OpSync|vfs.OpSyncDir|vfs.OpRename) != 0 && (clones == nil || random.IntN(3) == 0) {
			clones = append(clones, mem.CrashClone(random.Int64N))
		}
	})
	start(t, faulty, "/data", agreesToTakeover).Kill()

	for _, after := range clones {
		n := start(t, after, "/data", agreesToTakeover)
		assert.Equal(t, "the records", valuesOfOrders(t, n, 20), numbered("v", 0, 20))
		n.Kill()
		assert.Equal(t, "Kafka's files", kafkadir.Files(after, "/data", false), before)
	}
}

// kafkaCluster writes the directories of a cluster that a power cut has hit. Of its three brokers:
//
//   - The first was in sync, and has lost its last 10 records.
//   - The second has led in an earlier epoch, and has 15 records that were never replicated.
//   - The third has all 30 committed records.
//
// The first controller lacks the last changes of the metadata: a new topic, and the removal of an ACL.
func kafkaCluster(t *testing.T, v *voters) {
	brokers := []int32{int32(len(v.nodes) - 2), int32(len(v.nodes) - 1), int32(len(v.nodes))}
	for i, disk := range v.disks {
		d := kafkadir.Format(t, disk, "/data", int32(i+1))
		for _, id := range brokers {
			d.Metadata(1, kafkadir.Broker(id, v.addrs[id-1]))
		}
		d.Metadata(1, kafkadir.Topic("orders", kafkasTopic), kafkadir.Partition(kafkasTopic, 0, 1, brokers...),
			kafkadir.AllowRead(1, "ann", "orders"))
		if i > 0 {
			isr, leader := kafkadir.Tag(0, kafkadir.Nodes(brokers[0], brokers[2])), kafkadir.Tag(1, kafkadir.Int32(brokers[2]))
			d.Metadata(2, kafkadir.Change(kafkasTopic, 0, isr, leader), kafkadir.RemoveACL(1),
				kafkadir.Topic("later", meta.UUID{2}), kafkadir.Partition(meta.UUID{2}, 0, 0, brokers...))
		}

		place := slices.Index(brokers, int32(i+1))
		if place < 0 {
			continue
		}
		d.Log("orders-0", kafkasTopic)
		d.Records("orders-0", 0, 0, 18, 1, "v")
		if place == 1 {
			d.Records("orders-0", 0, 18, 33, 1, "unreplicated")
		} else {
			d.Records("orders-0", 0, 18, int64(20+5*place), 2, "v")
		}
	}
}

func TestAClusterTakesOverWithLaggingDivergedAndShortenedReplicas(t *testing.T) {
	t.Parallel()
	for name, roles := range map[string][]string{
		"combined":  {"broker,controller", "broker,controller", "broker,controller"},
		"dedicated": {"controller", "controller", "controller", "broker", "broker", "broker"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			v := newVoters(t, 0, roles...)
			v.more = []string{agreesToTakeover}
			defer v.close()
			kafkaCluster(t, v)
			var before []map[string]string
			for _, disk := range v.disks {
				before = append(before, kafkadir.Files(disk, "/data", false))
			}

			v.startAllWhole()
			v.await("three voters and three replicas in sync", func(n *Node) bool {
				p := n.Image().Partition("orders", 0)
				return len(n.quorum.voters()) == 3 && p != nil && len(p.ISR) == 3
			})
			v.await("the preferred leader, whose log was not the best", func(n *Node) bool {
				p := n.Image().Partition("orders", 0)
				return p.Leader == p.Replicas[0]
			})
			last := v.nodes[len(v.nodes)-1]
			assert.Equal(t, "the records", valuesOfOrders(t, last, 30), numbered("v", 0, 30))
			assert.Equal(t, "the newest topic exists", last.Image().Topic("later") != nil, true)
			for r := range last.Image().Records() {
				if acl, isACL := r.(meta.ACLRecord); isACL {
					t.Errorf("the ACL %+v is back", acl)
				}
			}

			for i, n := range v.nodes {
				if n.live.Broker().IsBroker {
					assert.Equal(t, fmt.Sprint("the end on node ", i+1), n.replicas.table.Named("orders", 0).LogEnd(), 30)
				}
			}
			for i, disk := range v.disks {
				v.kill(i)
				assert.Equal(t, fmt.Sprint("Kafka's files on node ", i+1), kafkadir.Files(disk, "/data", false), before[i])
			}
		})
	}
}
