// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/objstore"
	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/node/founding"
	"gregor/internal/protocol/keptapi"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
)

// writeNumbers produces the numbers from first up to next to a partition, each in a batch of its own.
func writeNumbers(t *testing.T, n *Node, topic string, partition int32, first, next int) {
	t.Helper()
	c := client(t, n, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0))
	defer c.Close()
	for i := first; i < next; i++ {
		assert.NoError(t, c.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Partition: partition, Value: fmt.Append(nil, i)}).FirstErr())
	}
}

func wantNumbers(t *testing.T, n *Node, topic string, partition int32, count int) {
	t.Helper()
	c := client(t, n, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {partition: kgo.NewOffset().AtStart()}}))
	defer c.Close()
	ctx, cancel := context.WithTimeout(t.Context(), await.Limit)
	defer cancel()
	for read := 0; read < count; {
		for _, r := range c.PollFetches(ctx).Records() {
			if string(r.Value) != strconv.Itoa(read) {
				t.Fatalf("%s-%d has %s at offset %d, want %d", topic, partition, r.Value, r.Offset, read)
			}
			read++
		}
		if ctx.Err() != nil {
			t.Fatalf("%s-%d has %d records, want %d", topic, partition, read, count)
		}
	}
}

// adoptKept adopts the logs that the running nodes keep of a topic, and waits until all are in sync.
func (v *voters) adoptKept(at *Node, topic, as string, replace ...int32) {
	v.t.Helper()
	adoption := keptapi.Adoption{Name: as, Replace: replace}
	for _, n := range v.nodes {
		if n == nil {
			continue
		}
		for _, l := range n.replicas.table.KeptLogs() {
			if l.Topic == topic {
				adoption.Logs = append(adoption.Logs, l)
			}
		}
	}

	req := &kmsg.ElectLeadersRequest{Version: 2, Topics: []kmsg.ElectLeadersRequestTopic{}, TimeoutMillis: 10_000}
	assert.NoError(v.t, keptapi.Adopt.SetRequest(&req.UnknownTags, adoption))
	resp := assert.Must(at.control.client.Do(v.t.Context(), req)).(*kmsg.ElectLeadersResponse)
	if result := assert.Must(keptapi.Adopt.Response(&resp.UnknownTags)); result.Error != "" {
		v.t.Fatalf("adopt %s: %s", topic, result.Error)
	}
	await.Until(v.t, "all replicas of "+as+" in sync", func() (bool, string) {
		for _, p := range at.Image().Topic(as).Partitions() {
			if len(p.ISR) < len(p.Replicas) {
				return false, fmt.Sprintf("%+v", p)
			}
		}
		return true, ""
	})
}

func awaitKept(t *testing.T, n *Node, want string) {
	t.Helper()
	await.Until(t, "the kept logs "+want, func() (bool, string) {
		var names []string
		for _, l := range n.replicas.table.KeptLogs() {
			names = append(names, fmt.Sprintf("%s-%d", l.Topic, l.Partition))
		}
		got := strings.Join(names, " ")
		return got == want && n.inSync(t.Context()) == nil, got
	})
}

// TestRebuildFromAStaleController has one broker that runs through the rebuild, and one that is restarted.
func TestRebuildFromAStaleController(t *testing.T) {
	t.Parallel()
	v := newVoters(t, 0, "controller", "controller", "controller", "broker", "broker")
	v.more = []string{
		"remote.log.storage.system.enable=true", "gregor.tier.url=/store", "remote.log.manager.task.interval.ms=100",
		"log.retention.check.interval.ms=100", "controller.listener.names=CONTROLLER",
	}
	v.store = objstore.Directory(vfs.OS(), t.TempDir())
	defer v.close()
	v.startAllWhole()
	running, ctx := v.nodes[3], t.Context()
	adm := kadm.NewClient(client(t, running))
	v.create(running, "grown", 1, 2)
	v.create(running, "reused", 1, 2)
	v.await("the topics", func(n *Node) bool { return n.Image().Topic("reused") != nil })
	v.kill(2)

	v.leader()
	v.kill(3) // The stale metadata have an earlier process of this broker.
	v.startWhole(3)
	running = v.nodes[3]
	assert.Must(adm.DeleteTopic(ctx, "reused"))
	assert.NoError(t, assert.Must(adm.CreatePartitions(ctx, 1, "grown")).Error())
	v.create(running, "reused", 1, 2)
	tiered := map[string]*string{"remote.storage.enable": new("true"), "local.retention.ms": new("1"), "segment.ms": new("1")}
	assert.Must(adm.CreateTopic(ctx, 1, 2, tiered, "tiered"))
	for topic, partition := range map[string]int32{"reused": 0, "grown": 1, "tiered": 0} {
		writeNumbers(t, running, topic, partition, 0, 10)
	}
	v.await("local segments deleted", func(n *Node) bool {
		return !n.live.Broker().IsBroker || n.replicas.table.Named("tiered", 0).Log().Start() > 0
	})

	v.kill(0)
	v.kill(1)
	v.kill(4)
	assert.Must(OrderRepair(v.disks[2], "/data", true))
	v.startWhole(2)
	v.startWhole(4)
	for _, n := range v.nodes[3:] {
		awaitKept(t, n, "grown-1 reused-0 tiered-0")
	}
	v.await("the running broker registered again", func(n *Node) bool {
		b := n.Image().Broker(4)
		return b.Incarnation == running.self.entry.Incarnation && b.Active()
	})

	v.adoptKept(running, "grown", "grown")
	v.adoptKept(running, "reused", "recovered")
	v.adoptKept(running, "tiered", "tiered")
	for topic, partition := range map[string]int32{"recovered": 0, "grown": 1, "tiered": 0} {
		assert.Equal(t, "replicas of "+topic, len(running.Image().Partition(topic, partition).Replicas), 2)
		writeNumbers(t, running, topic, partition, 10, 12)
		wantNumbers(t, running, topic, partition, 12)
	}
	awaitKept(t, running, "")
}

func TestARebuildThatUndoesALongerRetentionDeletesNothing(t *testing.T) {
	t.Parallel()
	v := newVoters(t, 0, "controller", "controller", "controller", "broker")
	v.more = []string{"log.retention.check.interval.ms=10", "controller.listener.names=CONTROLLER"}
	defer v.close()
	v.startAllWhole()
	broker, ctx := v.nodes[3], t.Context()
	adm := kadm.NewClient(client(t, broker))
	assert.Must(adm.CreateTopic(ctx, 1, 1, map[string]*string{"retention.ms": new("1")}, "orders"))
	v.await("the topic", func(n *Node) bool { return n.Image().Topic("orders") != nil })
	v.kill(2)

	v.leader()
	assert.Must(adm.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: "retention.ms", Value: new("-1")}}, "orders"))
	writeNumbers(t, broker, "orders", 0, 0, 10)
	v.kill(0)
	v.kill(1)
	assert.Must(OrderRepair(v.disks[2], "/data", true))
	v.startWhole(2)
	v.await("the older retention", func(n *Node) bool {
		retention, _ := n.Image().Settings(meta.TopicResource, "orders").Get("retention.ms")
		return retention == "1"
	})
	awaitKept(t, broker, "")
	assert.Equal(t, "the log has a limit", broker.replicas.table.Named("orders", 0).Log().Config().Retention >= 0, false)
	wantNumbers(t, broker, "orders", 0, 10)

	assert.Must(adm.AlterBrokerConfigs(ctx, []kadm.AlterConfig{{Op: kadm.DeleteConfig, Name: "gregor.retention.hold"}}))
	v.await("the retention goes on", func(*Node) bool { return broker.replicas.table.Named("orders", 0).Log().Start() == 10 })
}

// TestABrokerFreesItsDiskOfATopicThatWasDeletedMeanwhile learns of the deletion from the log, and from a snapshot.
func TestABrokerFreesItsDiskOfATopicThatWasDeletedMeanwhile(t *testing.T) {
	t.Parallel()
	for _, changes := range []int{0, 100} {
		v := newVoters(t, 1, "broker")
		if changes > 0 {
			v.more = []string{"metadata.log.max.record.bytes.between.snapshots=2000"}
		}
		v.startAllWhole()
		v.create(v.nodes[0], "gone", 1, 2)
		writeNumbers(t, v.nodes[0], "gone", 0, 0, 1)
		v.kill(1)
		assert.Must(kadm.NewClient(client(t, v.nodes[0])).DeleteTopic(t.Context(), "gone"))
		for i := range changes {
			v.setBroker(v.nodes[0], "", "log.retention.ms", strconv.Itoa(1e9+i))
		}

		v.startWhole(1)
		assert.Equal(t, "a snapshot was fetched", v.nodes[1].quorum.snapshotBytes() > 0, changes > 0)
		assert.Equal(t, "logs, which include that of the metadata", len(v.nodes[1].dirs.Metadata().Logs()), 1)
		assert.Equal(t, "kept logs", len(v.nodes[1].replicas.table.KeptLogs()), 0)
		v.close()
	}
}

// emptiedVoter returns a voter that has founded its cluster anew, beside a broker with ten records that has never stopped, or
// one that is started from the directory of an earlier release. Both must fail their probes.
func emptiedVoter(t *testing.T, upgraded bool) (v *voters, earlier int64) {
	v = newVoters(t, 1, "broker")
	t.Cleanup(v.close)
	v.format(0, "c", meta.UUID{1: 1}, nil)
	v.startAllWhole()
	v.create(v.nodes[0], "orders", 1, 2)
	writeNumbers(t, v.nodes[0], "orders", 0, 0, 10)
	earlier = v.nodes[1].Image().Created()

	v.kill(0)
	if upgraded {
		v.kill(1)
		assert.NoError(t, v.disks[1].Remove("/data/"+founding.File))
	}
	v.disks[0] = vfs.NewMem()
	v.format(0, "c", meta.UUID{1: 2}, nil)
	stopVoter := v.launch(0)
	stopBroker := func() {}
	if upgraded {
		stopBroker = v.launch(1)
	}

	wantError := func(what string, check func() error, want string) {
		await.Until(t, what, func() (bool, string) {
			text := fmt.Sprint(check())
			return strings.Contains(text, want), text
		})
	}
	wantError("the voter is not ready", v.nodes[0].ready, fmt.Sprint("gregor.founding.abandon=", earlier))
	broker := v.nodes[1]
	wantError("the broker knows why", func() error { return broker.quorum.foundingProblem(broker.cfg.Now()) }, "belongs to incarnation")
	// The voter names its founding before it publishes its first image, and a restarted broker has no image either.
	await.Until(t, "the first image of the voter", func() (bool, string) { return v.nodes[0].Image().Created() != 0, "none" })
	if v.nodes[0].Image().Broker(2) != nil || v.nodes[1].Image().Created() == v.nodes[0].Image().Created() {
		t.Fatal("the broker has joined the new incarnation")
	}
	stopBroker()
	v.kill(1)

	// The wait outlasts the other node and a restart.
	stopVoter()
	v.kill(0)
	v.start(0)
	_, err := v.nodes[0].control.client.Do(t.Context(), &kmsg.CreateTopicsRequest{Version: 7})
	if !errors.Is(err, kerr.PolicyViolation) {
		t.Fatalf("a request to the incarnation that waits: %v, want POLICY_VIOLATION", err)
	}
	v.kill(0)
	return v, earlier
}

// launch begins a start that may never end. The result ends it.
func (v *voters) launch(i int) (stop func()) {
	n := v.make(i)
	ctx, cancel := context.WithCancel(v.t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		for _, p := range n.phases() {
			if p.run(ctx) != nil {
				return
			}
		}
	}()
	return func() {
		cancel()
		<-done
	}
}

func TestAnEmptiedVoterRecoversTheMetadataOfABroker(t *testing.T) {
	t.Parallel()
	v, earlier := emptiedVoter(t, true)
	const dir = "/data/__cluster_metadata-0"
	assert.NoError(t, errors.Join(v.disks[0].RemoveAll(dir), v.disks[0].MkdirAll(dir)))
	for _, f := range assert.Must(v.disks[1].List(dir)) {
		path := filepath.Join(dir, f.Name())
		assert.NoError(t, vfs.WriteFileAtomic(v.disks[0], path, assert.Must(vfs.ReadFile(v.disks[1], path))))
	}
	assert.Must(OrderRepair(v.disks[0], "/data", true))

	v.startAllWhole()
	assert.Equal(t, "founding", v.nodes[0].self.entry.Founding.Record(), founding.Record{Founding: earlier})
	wantNumbers(t, v.nodes[1], "orders", 0, 10)
	awaitKept(t, v.nodes[0], "")
}

func TestAnAbandonedFoundingLeavesItsLogsToTheNewOne(t *testing.T) {
	t.Parallel()
	v, earlier := emptiedVoter(t, false)
	v.startAllWhole(fmt.Sprint("gregor.founding.abandon=", earlier))
	awaitKept(t, v.nodes[1], "orders-0")

	// The first producer of the new founding must not be taken for that of the old one.
	req := keptapi.Adoption{Name: "orders", Logs: v.nodes[1].replicas.table.KeptLogs(), Incomplete: true}
	elect := &kmsg.ElectLeadersRequest{Version: 2, Topics: []kmsg.ElectLeadersRequestTopic{}}
	assert.NoError(t, keptapi.Adopt.SetRequest(&elect.UnknownTags, req))
	assert.Must(v.nodes[1].control.client.Do(t.Context(), elect))
	assert.Equal(t, "former replicas", len(req.Logs[0].Former.Replicas), 2)
	writeNumbers(t, v.nodes[1], "orders", 0, 10, 20)
	wantNumbers(t, v.nodes[1], "orders", 0, 20)
	if next := v.nodes[1].Image().NextProducerID(); next < earlier {
		t.Errorf("the next producer id is %d, want one beyond those of the abandoned incarnation", next)
	}
}
