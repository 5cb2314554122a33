//go:build interop

// SPDX-License-Identifier: Apache-2.0

package clients

import (
	"fmt"
	"io"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/brokertest"
	"gregor/internal/config"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/interop/fixture"
)

// Each client has a program that reads lines with a job and a broker's address. It does the job with a new client, and prints the
// name of the error that an application would get, or an empty name. The topic "orders" has one record, and the group "billing" has
// committed offset 0.
//
//	produce      writes a record to "invoices", without idempotence
//	transact     writes that record and an offset of "billing" in a transaction, which has a timeout of ten minutes
//	consume      reads the record in "billing", and commits; a session lasts several minutes
//	rejoin       is consume, and then waits until it gets its partition again
//	consume-848  is consume with the consumer protocol
//	share        reads and acknowledges the record in the share group "workers"
//	offsets, describe, create   ask for the end of "orders", describe that topic, and create "refunds"

const (
	java       = "java"
	librdkafka = "librdkafka"
	sarama     = "sarama"
	kafkaJS    = "kafkajs"
)

func faultPrograms() map[string][]string {
	return map[string][]string{
		java:       fixture.JavaCommand("Faults"),
		librdkafka: fixture.Python("faults.py"),
		sarama:     {fixture.Cache("go", "sarama"), "faults"},
		kafkaJS:    {"env", "NODE_PATH=" + fixture.Cache("node", "node_modules"), "node", "../node/faults.js"},
	}
}

// injection is a row of the table.
type injection struct {
	job     string
	request kmsg.Key
	err     *kerr.Error
	target  brokertest.Target
	// A fault that lasts hits all requests, and its job must fail. Any other hits one request, and its job must succeed.
	lasts bool
	// real makes the condition that the error reports. The job must then fail with the same error as under the fault.
	real func(shop)
	// invoices is the number of committed records in "invoices" afterwards.
	invoices int
	// clients has those that send the request in this job; nil stands for all.
	clients []string
}

func injections() []injection {
	orders, invoices := brokertest.Target{Topic: "orders"}, brokertest.Target{Topic: "invoices"}
	billing, client := brokertest.Target{Group: "billing"}, brokertest.Target{ClientID: "shop"}
	firstOrders := brokertest.Target{Topic: "orders", Partition: new(int32(0))}
	onlyJava, notJava, with848 := []string{java}, []string{librdkafka, sarama, kafkaJS}, []string{java, librdkafka}
	notKafkaJS := []string{java, librdkafka, sarama}
	topicDenied, groupDenied := kerr.TopicAuthorizationFailed, kerr.GroupAuthorizationFailed
	deny := func(resource kmsg.ACLResourceType, name string, op kmsg.ACLOperation) func(shop) {
		return func(s shop) { s.addACL(kmsg.ACLPermissionTypeDeny, resource, name, op) }
	}
	const topic, group = kmsg.ACLResourceTypeTopic, kmsg.ACLResourceTypeGroup
	const all, read, write = kmsg.ACLOperationAll, kmsg.ACLOperationRead, kmsg.ACLOperationWrite

	return []injection{
		{"produce", kmsg.Metadata, topicDenied, invoices, true, deny(topic, "invoices", all), 0, nil},
		{"produce", kmsg.Metadata, kerr.LeaderNotAvailable, invoices, false, nil, 1, nil},
		{"produce", kmsg.Produce, topicDenied, invoices, true, deny(topic, "invoices", write), 0, nil},
		{"produce", kmsg.Produce, kerr.MessageTooLarge, invoices, true, shop.limitInvoices, 0, nil},
		{"produce", kmsg.Produce, kerr.NotLeaderForPartition, invoices, false, nil, 1, nil},
		{"produce", kmsg.Produce, kerr.NotEnoughReplicas, invoices, false, nil, 1, nil},
		{"produce", kmsg.Produce, kerr.NotEnoughReplicasAfterAppend, invoices, false, nil, 2, nil},
		{"produce", kmsg.Produce, kerr.RequestTimedOut, invoices, false, nil, 2, nil},

		{"transact", kmsg.InitProducerID, kerr.TransactionalIDAuthorizationFailed, client, true,
			deny(kmsg.ACLResourceTypeTransactionalId, "billing", write), 0, nil},
		{"transact", kmsg.AddPartitionsToTxn, topicDenied, invoices, true, deny(topic, "invoices", write), 0, notJava},
		{"transact", kmsg.AddPartitionsToTxn, kerr.ConcurrentTransactions, client, false, nil, 1, notJava},
		{"transact", kmsg.Produce, kerr.RequestTimedOut, invoices, false, nil, 1, nil},
		{"transact", kmsg.AddOffsetsToTxn, groupDenied, billing, true, deny(group, "billing", read), 0, notJava},
		{"transact", kmsg.TxnOffsetCommit, topicDenied, orders, true, deny(topic, "orders", read), 0, nil},
		{"transact", kmsg.EndTxn, kerr.CoordinatorLoadInProgress, client, false, nil, 1, notKafkaJS}, // KafkaJS never repeats EndTxn.
		{"transact", kmsg.EndTxn, kerr.ProducerFenced, client, true, nil, 0, nil},

		{"consume", kmsg.Metadata, topicDenied, orders, true, deny(topic, "orders", all), 0, nil},
		{"consume", kmsg.FindCoordinator, groupDenied, billing, true, deny(group, "billing", all), 0, nil},
		{"consume", kmsg.FindCoordinator, kerr.CoordinatorNotAvailable, billing, false, nil, 0, nil},
		{"consume", kmsg.JoinGroup, groupDenied, billing, true, deny(group, "billing", read), 0, nil},
		{"consume", kmsg.JoinGroup, kerr.NotCoordinator, billing, false, nil, 0, nil},
		{"consume", kmsg.SyncGroup, kerr.RebalanceInProgress, billing, false, nil, 0, nil},
		{"consume", kmsg.SyncGroup, kerr.UnknownMemberID, billing, false, nil, 0, nil},
		{"consume", kmsg.OffsetFetch, kerr.CoordinatorLoadInProgress, billing, false, nil, 0, nil},
		{"consume", kmsg.OffsetFetch, groupDenied, billing, true, nil, 0, nil},
		{"consume", kmsg.Fetch, topicDenied, orders, true, deny(topic, "orders", read), 0, nil},
		{"consume", kmsg.Fetch, kerr.OffsetOutOfRange, firstOrders, true, shop.commitBeyondTheEnd, 0, notKafkaJS},
		{"consume", kmsg.Fetch, kerr.OffsetOutOfRange, firstOrders, false, nil, 0, []string{kafkaJS}}, // It always resets its offset.
		{"consume", kmsg.Fetch, kerr.NotLeaderForPartition, firstOrders, false, nil, 0, nil},
		{"consume", kmsg.OffsetCommit, kerr.OffsetMetadataTooLarge, firstOrders, true, nil, 0, nil},
		{"consume", kmsg.OffsetCommit, groupDenied, billing, true, nil, 0, nil},
		{"rejoin", kmsg.Heartbeat, kerr.RebalanceInProgress, billing, false, nil, 0, nil},
		{"rejoin", kmsg.Heartbeat, kerr.UnknownMemberID, billing, false, nil, 0, nil},

		{"consume-848", kmsg.ConsumerGroupHeartbeat, groupDenied, billing, true, deny(group, "billing", read), 0, with848},
		{"consume-848", kmsg.ConsumerGroupHeartbeat, kerr.UnknownMemberID, billing, false, nil, 0, with848},

		{"share", kmsg.ShareGroupHeartbeat, groupDenied, client, true, deny(group, "workers", read), 0, onlyJava},
		{"share", kmsg.ShareFetch, topicDenied, orders, true, deny(topic, "orders", read), 0, onlyJava},
		{"share", kmsg.ShareFetch, kerr.NotLeaderForPartition, firstOrders, false, nil, 0, onlyJava},
		{"share", kmsg.ShareFetch, kerr.ShareSessionNotFound, client, false, nil, 0, onlyJava},
		{"share", kmsg.ShareAcknowledge, kerr.InvalidRecordState, firstOrders, true, nil, 0, onlyJava},

		{"offsets", kmsg.Metadata, topicDenied, orders, true, deny(topic, "orders", all), 0, nil},
		{"offsets", kmsg.ListOffsets, topicDenied, orders, true, nil, 0, nil},
		{"describe", kmsg.DescribeTopicPartitions, topicDenied, orders, true, deny(topic, "orders", all), 0, onlyJava},
		{"describe", kmsg.DescribeTopicPartitions, kerr.UnknownTopicOrPartition, orders, true, shop.deleteOrders, 0, onlyJava},
		{"describe", kmsg.Metadata, topicDenied, orders, true, deny(topic, "orders", all), 0, notJava},
		{"describe", kmsg.Metadata, kerr.UnknownTopicOrPartition, orders, true, shop.deleteOrders, 0, notJava},
		{"create", kmsg.CreateTopics, kerr.TopicAlreadyExists, client, true, func(s shop) { s.Topic("refunds", 1) }, 0, nil},
	}
}

// TestInjectedFaults checks that foreign clients understand the errors of the test broker, and behave as they do under the real conditions.
func TestInjectedFaults(t *testing.T) {
	t.Parallel()
	for name, argv := range faultPrograms() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			program := fixture.Launch(t, name, argv)
			for _, row := range injections() {
				if row.clients != nil && !slices.Contains(row.clients, name) {
					continue
				}
				passed := t.Run(row.job+" "+row.request.Name()+" "+row.err.Message, func(t *testing.T) { row.check(t, program) })
				if !passed { // The program may still be busy with that job.
					program.Kill()
					program = fixture.Launch(t, name, argv)
				}
			}
		})
	}
}

func (row injection) check(t *testing.T, program *fixture.Program) {
	s := newShop(t)
	times := 1
	if row.lasts {
		times = -1
	}
	inject := func() { s.Aim(row.target).Fail(row.request, row.err, times) }
	if row.job == "rejoin" {
		begin(program, row.job+" "+s.Addr())
		s.WaitUntilConsumed("billing", "orders")
		inject()
	} else {
		inject()
		begin(program, row.job+" "+s.Addr())
	}

	injected := outcome(t, program)
	t.Logf("the job has the error %q", injected)
	if (injected != "") != row.lasts {
		t.Errorf("the job has failed: %t, want %t", injected != "", row.lasts)
	}
	s.WaitForFaults()
	if n := len(s.Records("invoices")); n != row.invoices {
		t.Errorf("there are %d invoices, want %d", n, row.invoices)
	}
	if row.err == kerr.ProducerFenced { // An open transaction would hide a later record.
		s.Send("invoices", kgo.StringRecord("later"))
		s.WaitForRecords("invoices", 1)
	}

	if row.real != nil {
		s := newShop(t)
		row.real(s)
		begin(program, row.job+" "+s.Addr())
		want := outcome(t, program)
		if injected != want {
			t.Errorf("the job has the error %q, but %q under the real condition", injected, want)
		}
	}
}

func begin(program *fixture.Program, job string) { assert.Must(fmt.Fprintln(program.Stdin, job)) }

// outcome waits for the error of the job that has begun.
func outcome(t *testing.T, program *fixture.Program) string {
	t.Helper()
	select {
	case answer, ok := <-program.Lines:
		if ok {
			return answer.Error
		}
	case <-time.After(await.Limit):
	}
	t.Fatalf("%s has not finished its job:\n%s", program.Name, &program.Stderr)
	return ""
}

// shop is a test broker with the topics and groups of the jobs, and with ACLs that allow everything.
type shop struct {
	*brokertest.Broker
	t *testing.T
}

func newShop(t *testing.T) shop {
	s := shop{brokertest.Start(t, brokertest.FastDefaults(), brokertest.ApplicationOnly(), brokertest.Log(io.Discard),
		brokertest.ReportOnFailure(),
		brokertest.Override("authorizer.class.name="+config.StandardAuthorizer), brokertest.Override("allow.everyone.if.no.acl.found=true"),
		brokertest.Override("auto.create.topics.enable=false")), t}
	s.Topic("orders", 1)
	s.Topic("invoices", 1)
	s.Send("orders", kgo.StringRecord("order"))
	s.commit(0)
	s.setConfig(kmsg.ConfigResourceTypeGroupConfig, "workers", "share.auto.offset.reset", "earliest")
	resources := []kmsg.ACLResourceType{kmsg.ACLResourceTypeTopic, kmsg.ACLResourceTypeGroup, kmsg.ACLResourceTypeTransactionalId}
	for _, resource := range resources {
		s.addACL(kmsg.ACLPermissionTypeAllow, resource, "*", kmsg.ACLOperationAll)
	}
	return s
}

func (s shop) withClient(do func(*kgo.Client)) {
	cl := assert.Must(kgo.NewClient(kgo.SeedBrokers(s.Addr())))
	defer cl.Close()
	do(cl)
}

func (s shop) commit(offset int64) {
	s.withClient(func(cl *kgo.Client) {
		offsets := kadm.Offsets{"orders": {0: {Topic: "orders", At: offset, LeaderEpoch: -1}}}
		fixture.Check(s.t, kadm.NewClient(cl).CommitAllOffsets(s.t.Context(), "billing", offsets))
	})
}

func (s shop) commitBeyondTheEnd() { s.commit(100) }

func (s shop) limitInvoices() {
	s.setConfig(kmsg.ConfigResourceTypeTopic, "invoices", "max.message.bytes", "10")
}

func (s shop) deleteOrders() {
	s.withClient(func(cl *kgo.Client) { assert.Must(kadm.NewClient(cl).DeleteTopic(s.t.Context(), "orders")) })
}

func (s shop) setConfig(resource kmsg.ConfigResourceType, name, key, value string) {
	req := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: resource, ResourceName: name,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: key, Value: &value}},
	}}}
	s.withClient(func(cl *kgo.Client) {
		fixture.Check(s.t, kerr.ErrorForCode(assert.Must(req.RequestWith(s.t.Context(), cl)).Resources[0].ErrorCode))
	})
}

func (s shop) addACL(permission kmsg.ACLPermissionType, resource kmsg.ACLResourceType, name string, op kmsg.ACLOperation) {
	req := &kmsg.CreateACLsRequest{Creations: []kmsg.CreateACLsRequestCreation{{
		ResourceType: resource, ResourceName: name, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
		Principal: "User:*", Host: "*", Operation: op, PermissionType: permission,
	}}}
	s.withClient(func(cl *kgo.Client) {
		fixture.Check(s.t, kerr.ErrorForCode(assert.Must(req.RequestWith(s.t.Context(), cl)).Results[0].ErrorCode))
	})
}
