//go:build interop

// SPDX-License-Identifier: Apache-2.0

package takeover

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/interop/fixture"
)

// The brokers 2, 3 and 4 stop in that order, and the last one takes records with acks=1 while it is alone. On Kafka it starts
// last. Each topic is named after its min.insync.replicas.
func TestHandoverWithLostDisks(t *testing.T) {
	fixture.LongFormOnly(t)
	const committed, ofLastLeader = 100, 10
	for name, c := range map[string]struct {
		lost []int
		// want has the number of records, or -1 for a partition that stays offline. Topics that may lose records are left out.
		want map[string]int
	}{
		"none":   {nil, map[string]int{"one": committed + ofLastLeader, "two": committed + ofLastLeader, "three": committed}},
		"last":   {[]int{4}, map[string]int{"one": -1, "two": committed, "three": committed}},
		"two":    {[]int{3, 4}, map[string]int{"one": -1, "three": committed}},
		"second": {[]int{3}, map[string]int{"one": committed + ofLastLeader, "two": committed + ofLastLeader, "three": committed}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSample(newCluster(t, source{release: "4.4", roles: []string{controller, broker, broker, broker}, beginsOnGregor: true}))
			brokers := s.nodes[1:]
			s.launchGregor("-o", "gregor.kafka.takeover=false")
			s.awaitInSync()
			for topic, minISR := range map[string]string{"one": "1", "two": "2", "three": "3"} {
				s.create(topic, 1, map[string]*string{"min.insync.replicas": &minISR})
				s.awaitInSync()
				s.produce(s.producer(), topic, 0, committed, 10)
			}

			fixture.Check(t, brokers[0].server.Stop(patience))
			fixture.Check(t, brokers[1].server.Stop(patience))
			alone := s.producer(kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
			s.produce(alone, "one", 0, ofLastLeader, 10)
			s.produce(alone, "two", 0, ofLastLeader, 10)
			fixture.Check(t, brokers[2].server.Stop(patience))
			fixture.Check(t, s.nodes[0].server.Stop(patience))

			plan := filepath.Join(t.TempDir(), "plan")
			if said := s.run(s.nodes[0], "handover", "plan", plan).Good(t).Out; !strings.Contains(said, "min.insync.replicas=1: one\n") {
				t.Errorf("the plan says %q, want a note that names only the topic one", said)
			}
			s.runOnEach("handover", "write", plan)
			for _, n := range s.nodes {
				n.isHandedOver = true
			}
			for _, id := range c.lost {
				s.replaceDisks(s.nodes[id-1])
			}
			before := brokers[0].records("kafka.data", "one-0")

			s.launch(s.nodes[0], s.java("kafka.Kafka", s.nodes[0].file()))
			for i, n := range brokers {
				s.launch(n, s.java("kafka.Kafka", n.file()))
				s.awaitBrokers(n, i+1)
			}
			for topic, want := range c.want {
				s.wantRecords(topic, want)
			}
			assert.Equal(t, "broker 2 keeps its records of one", bytes.HasPrefix(brokers[0].records("kafka.data", "one-0"), before), true)

			if name == "last" { // These are the guide's steps for a partition that stays offline.
				_ = brokers[2].server.Stop(patience) // A JVM's status tells of the signal.
				fixture.Tool(t, "", fixture.Cache("gregor"), "kafka-leader-election", "--bootstrap-server", brokers[0].addr,
					"--election-type", "unclean", "--topic", "one", "--partition", "0").Good(t)
				s.launch(brokers[2], s.java("kafka.Kafka", brokers[2].file()))
				s.wantRecords("one", committed)
			}
		})
	}
}

// replaceDisks leaves a node that was handed over with formatted, empty directories.
func (c *cluster) replaceDisks(n *node) {
	settings := assert.Must(os.ReadFile(n.file()))
	_, id, _ := strings.Cut(string(assert.Must(os.ReadFile(filepath.Join(n.data(), "a", "meta.properties")))), "cluster.id=")
	id, _, _ = strings.Cut(id, "\n")
	fixture.Check(c.t, os.RemoveAll(n.data()))

	n.isHandedOver = false
	fixture.Check(c.t, os.WriteFile(n.file(), settings, 0o600))
	argv := c.java("kafka.tools.StorageTool", "format", "--cluster-id="+id, "--config", n.file())
	fixture.Tool(c.t, "", argv[0], argv[1:]...).Good(c.t)
}

func (c *cluster) awaitBrokers(seed *node, want int) {
	client := fixture.Connect(c.t, seed.addr)
	defer client.Close()
	fixture.Check(c.t, await.Success(patience, func() error {
		if m, err := kadm.NewClient(client).BrokerMetadata(c.t.Context()); len(m.Brokers) != want {
			return fmt.Errorf("%d of %d brokers run: %w", len(m.Brokers), want, err)
		}
		return nil
	}))
}

func (s *sample) wantRecords(topic string, want int) {
	s.t.Helper()
	if want < 0 {
		s.awaitPartition(topic, "leader -1 ")
		return
	}
	s.awaitPartition(topic, `ISR \[2 3 4\]`)
	fixture.SetBootstrap(s.t, s.seeds())
	await.Until(s.t, fmt.Sprint(topic, " has ", want, " records"), func() (bool, string) {
		records, err := fixture.Committed(s.t, topic)
		return len(records) == want, fmt.Sprint(len(records), err)
	})
}
