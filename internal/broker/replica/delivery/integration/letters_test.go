// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/brokertest"
	"gregor/internal/protocol/shareheader"
	"gregor/internal/testing/await"
)

const (
	letterTopic   = "dlq.jobs"
	useLetters    = "errors.deadletterqueue.topic.name=" + letterTopic
	copyRecords   = "errors.deadletterqueue.copy.record.enable=true"
	acceptLetters = "errors.deadletterqueue.group.enable=true"
)

// letters waits for the dead letters of n records, and returns their headers by "partition/offset".
func (r *rig) letters(n int) map[string]map[string]string {
	r.Helper()
	cl, found := r.client(kgo.ConsumeTopics(letterTopic)), map[string]map[string]string{}
	await.True(r, "the dead-letter records are there", func() bool {
		for _, record := range cl.PollFetches(r.ctx).Records() {
			l := map[string]string{"content": fmt.Sprintf("%s+%d", record.Key, len(record.Value))}
			for _, h := range record.Headers {
				l[h.Key] += string(h.Value)
			}
			found[l[shareheader.Partition]+"/"+l[shareheader.Offset]] = l
		}
		return len(found) >= n
	})
	return found
}

// logBuffer collects the log of brokers.
type logBuffer struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *logBuffer) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

func (l *logBuffer) await(r *rig, text string) {
	r.Helper()
	await.True(r, "the log has "+text, func() bool {
		l.mu.Lock()
		defer l.mu.Unlock()
		return strings.Contains(l.text.String(), text)
	})
}

func TestDeadLetters(t *testing.T) {
	r := start(t)
	r.broker.Topic(letterTopic, 1, acceptLetters, "max.message.bytes=1000")
	r.configure(useLetters, copyRecords, "share.delivery.count.limit=2", "gregor.share.schedule.enable=true")
	r.produce(with("trace", "7"), with(shareheader.Topic, "forged"), kgo.SliceRecord(make([]byte, 2000)), with(shareheader.ExpiresAt, "1"))
	a := r.member("a")
	a.gets("0-2#1")
	r.ok(a.ack(0, 2, reject, release, reject))
	a.gets("1-1#2")
	a.gets("", acking(1, 1, release))
	letters := r.letters(4)
	for at, want := range map[string]string{
		"0/0": "[key+200 true rejected 1 client-a 7]", "0/1": "[key+200 true released 2 client-a ]",
		"0/2": "[+0  rejected 1 client-a ]", "0/3": "[key+200 true expired 0  ]",
	} {
		l := letters[at]
		r.equal([]string{
			l["content"], l[shareheader.Copied], l[shareheader.How], l[shareheader.DeliveryCount], l[shareheader.Client], l["trace"],
		}, want)
		r.equal(l[shareheader.Topic]+l[shareheader.Group], topic+group)
	}
}

func TestDeadLettersWaitForTheirTopic(t *testing.T) {
	var log logBuffer
	r := start(t, brokertest.Log(&log))
	r.broker.Topic("dlq.closed", 1)
	r.broker.Topic("dlq.small", 1, acceptLetters, "max.message.bytes=80")
	r.configure(useLetters)
	r.append(2)
	a := r.member("a")
	a.gets("0-0#1", exactly(1))
	a.gets("1-1#1", acking(0, 0, reject))
	log.await(r, "it does not exist")
	for name, reason := range map[string]string{
		"other": "its name must begin", "dlq.closed": "it needs " + acceptLetters, "dlq.small": "MESSAGE_TOO_LARGE",
	} {
		r.configure("errors.deadletterqueue.topic.name=" + name)
		log.await(r, reason)
	}
	r.configure(useLetters)
	r.broker.CutPower()
	r.broker.Restart()
	r.member("b").gets("1-1#1")
	r.broker.Topic(letterTopic, 1, acceptLetters)
	r.equal(r.letters(1)["0/0"]["content"], "+0")
}

func TestFullDiskDelaysAcknowledgements(t *testing.T) {
	r := start(t, brokertest.Override("errors.deadletterqueue.auto.create.topics.enable=true"))
	r.configure(useLetters)
	r.append(2)
	a := r.member("a")
	a.gets("0-0#1", exactly(1))
	r.broker.FillDisk()
	a.getsAfter("1-1#1", r.broker.FreeDisk, acking(0, 0, reject))
	r.equal(r.letters(1)["0/0"][shareheader.How], "rejected")
}

func TestDeadLetterTopicOnAFullDisk(t *testing.T) {
	t.Parallel()
	var log logBuffer
	c := brokertest.StartCluster(t, 3, options(brokertest.Log(&log), brokertest.Override("broker.session.timeout.ms=60000"),
		brokertest.Override("share.coordinator.state.topic.replication.factor=1"), brokertest.Override("share.coordinator.state.topic.min.isr=1"))...)
	clients := plainClients(t, c.Addrs()...)
	create := func(name string, on *brokertest.Broker) {
		config, value, _ := strings.Cut(acceptLetters, "=")
		_, err := (&kmsg.CreateTopicsRequest{TimeoutMillis: 60_000, Topics: []kmsg.CreateTopicsRequestTopic{{
			Topic: name, NumPartitions: -1, ReplicationFactor: -1,
			Configs:           []kmsg.CreateTopicsRequestTopicConfig{{Name: config, Value: &value}},
			ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{on.ID()}}},
		}}}).RequestWith(t.Context(), clients())
		if err != nil {
			t.Fatal(err)
		}
	}
	leader, full := c.Brokers()[0], c.Brokers()[1]
	create(topic, leader)
	r := newRig(t, leader, clients)
	r.initialize(1, 0)
	if r.coordinator() == full.ID() {
		full = c.Brokers()[2]
	}
	create(letterTopic, full)
	r.configure(useLetters)
	r.append(3)
	a := r.member("a")
	a.gets("0-0#1", exactly(1))
	a.gets("1-1#1", exactly(1), acking(0, 0, reject))
	r.letters(1)

	full.FillDisk()
	a.gets("2-2#1", acking(1, 1, reject))
	log.await(r, "topic "+letterTopic+": KAFKA_STORAGE_ERROR")
	r.ok(a.ack(2, 2, accept))
	full.FreeDisk()
	r.equal(r.letters(2)["0/1"][shareheader.How], "rejected")
}
