// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/brokertest"
	"gregor/internal/client/partitioner"
	"gregor/internal/client/usage"
	"gregor/internal/testing/assert"
)

// agedLines returns JSON Lines of records with keys, all of one age.
func agedLines(n int, age time.Duration) (lines string) {
	for i := range n {
		lines += fmt.Sprintf(`{"key":"k%d","value":"v","timestamp":%d}`+"\n", i, time.Now().Add(-age).UnixMilli())
	}
	return lines
}

// errorsOf returns what a command that succeeds prints on standard error.
func errorsOf(t *testing.T, b *brokertest.Broker, input, line string) string {
	t.Helper()
	_, errs, status := typed(t.Context(), strings.NewReader(input), line+" -b "+b.Addr())
	if status != 0 {
		t.Fatalf("%s: status %d, %s", line, status, errs)
	}
	return errs
}

func TestCopyOfATopicKeepsItsRecords(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t)
	user := terminal{t, []string{"-b", b.Addr()}}
	b.Topic("customers", 3, "retention.ms=-1", "max.message.bytes=5000")
	month := agedLines(30, 30*24*time.Hour)
	assert.Equal(t, "messages for a topic that keeps all", errorsOf(t, b, month, "produce customers --jsonl"),
		"30 records sent to customers\n")
	user.expect("", "config set customers gregor.read.only=true leader.replication.throttled.replicas=*", 0, "changed")

	exported := user.expect("", "consume customers --committed --jsonl", 0, "")
	user.expect(agedLines(3, 0)+month, "produce made --jsonl", 0, "set retention.ms=-1 on made, so that it keeps the old records")
	user.expect("", "config show made", 0, "retention.ms -1 dynamic topic config")
	user.expect("", "topic show made --scan", 0, "made has 33 records")
	user.expect(exported, "produce grown --jsonl", 0, "set retention.ms=-1 on grown")

	b.Topic("careless", 3)
	user.expect(exported, "produce careless --jsonl", 1, "0 records sent: line 1: the record is 30 days old, and careless has retention.ms=7d")
	user.expect(agedLines(2, 0)+month, "produce careless --jsonl", 1, "2 records sent: line 3: the record is 30 days old")
	assert.Equal(t, "messages with --allow-expired", errorsOf(t, b, exported, "produce careless --jsonl --allow-expired"),
		"30 records sent to careless\n")
	user.expect(agedLines(1, 0), "produce fresh --jsonl", 0, "fresh has the brokers' default settings, with retention.ms=7d")
	assert.Equal(t, "messages with new timestamps", errorsOf(t, b, exported, "produce careless --jsonl --new-timestamps"),
		"30 records sent to careless\n")

	user.expect("", "topic create clients --like customers -c max.message.bytes=6000", 0, "created clients with 3 partitions")
	user.expect("", "config show clients", 0, "max.message.bytes 6000 dynamic topic config")
	settings := user.expect("", "config show clients", 0, "retention.ms -1 dynamic topic config")
	assert.Equal(t, "own settings of the copy", strings.Count(settings, "dynamic topic config"), 2)
	assert.Equal(t, "messages of the copy", errorsOf(t, b, exported, "produce clients --jsonl"), "30 records sent to clients\n")
	user.expect("", "topic show clients --scan", 0, "clients has 30 records")

	user.expect("", "topic create fewer --like customers -p 2", 0, "with 2 partitions")
	user.expect("", "topic create x --like missing", 1, "there is no topic missing")
	user.expect("", "topic create x --like=", 2, "--like is empty")
	b.Topic("small", 1, "retention.bytes=10")
	user.expect("0123456789x\n", "produce small", 0, "small has retention.bytes=10, so retention may delete")
}

func TestRepartitionNamesAnotherPartitioner(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t)
	b.Topic("fewer", 2)
	var lines string
	for i := range 10 {
		key := fmt.Sprint("k", i)
		lines += fmt.Sprintf(`{"key":%q,"value":"v","partition":%d}`+"\n", key, partitioner.Librdkafka([]byte(key), 6))
	}

	terminal{t, []string{"-b", b.Addr()}}.expect(lines, "produce fewer --jsonl --repartition", 0, "with --partitioner librdkafka")
	assert.Equal(t, "messages with the right partitioner", errorsOf(t, b, lines, "produce fewer --jsonl --repartition --partitioner crc32"),
		"note: gregor topic copy --partitions copies a whole topic, merges its partitions by timestamp, and checks the result\n"+
			"10 records sent to fewer\n")
}

func TestRecordsThatKeepThePartitionsOfASmallerTopic(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t)
	user := terminal{t, []string{"-b", b.Addr()}}
	b.Topic("orders", 6)
	linesOf := func(partitions int) (lines string) {
		for i := range 10 {
			key := fmt.Sprint("k", i)
			lines += fmt.Sprintf(`{"key":%q,"value":"v","partition":%d}`+"\n", key, partitioner.Librdkafka([]byte(key), partitions))
		}
		return lines
	}

	for _, partitions := range []int{1, 4} {
		user.expect(linesOf(partitions), "produce orders --jsonl", 0, "fewer than the 6 partitions of orders")
	}
	for _, lines := range []string{linesOf(6), agedLines(10, 0)} {
		assert.Equal(t, "messages for fitting keys", errorsOf(t, b, lines, "produce orders --jsonl"), "10 records sent to orders\n")
	}
}

func TestDeleteAndGrowSayWhatTheyDo(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t)
	user := terminal{t, []string{"-b", b.Addr()}}
	b.Topic("orders", 1)
	b.Topic("ledger", 1, "gregor.protected=true")
	user.expect(agedLines(3, 3*time.Hour), "produce orders --jsonl", 0, "")
	user.expect("", "group seek audit -t orders --to 1 --execute", 0, "")
	member := assert.Must(kgo.NewClient(kgo.SeedBrokers(b.Addr()), kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"),
		kgo.DisableAutoCommit()))
	defer member.Close()
	assert.Equal(t, "records of the member", member.PollFetches(t.Context()).NumRecords(), 3)

	const users = "The topic is being read by billing. Groups that have offsets in the topic, but do not read it now: audit. " +
		"Its newest record is 3 hours old."
	for _, step := range []struct {
		line   string
		status int
		want   string
	}{
		{"topic delete orders __consumer_offsets", 1, "nothing was deleted. The cluster itself needs __consumer_offsets"},
		{"topic delete __transaction_state --dry-run", 1, "--force"},
		{"topic grow __consumer_offsets -p 99", 1, "--force"},
		{"topic grow __consumer_offsets -p 99 --force --dry-run", 0, "would have 99 partitions"},
		{"topic delete __consumer_offsets --force --dry-run", 0, "erases the offsets of all groups"},
		{"topic trim __consumer_offsets --before end", 1, "cannot be trimmed. The cluster itself needs"},
		{"config set __consumer_offsets cleanup.policy=delete --dry-run", 0, "its records are the offsets of all groups"},

		{"topic delete orders --dry-run", 0, "would delete orders with up to 3 records ("},
		{"topic delete orders --dry-run", 0, users},
		{"topic delete ledger --dry-run", 1, "is protected"},
		{"topic delete missing --dry-run", 1, "there is no topic missing"},
		{"config set orders retention.ms=6m --dry-run", 0, "keeps records for about 6 minutes. That expires up to 3 records"},
		{"config set orders retention.ms=4h --dry-run", 0, "That deletes no records now. " + users},
		{"config set orders retention.bytes=10 --dry-run", 0, "that is up to 3 records. Only whole segments are deleted"},
		{"config set orders retention.ms=-7 --dry-run", 1, "retention.ms"},
		{"config set orders --unset retention.ms", 0, "orders is left as it is"},

		{"topic grow orders -p 1 --dry-run", 1, "already has 1"},
		{"topic grow orders -p 2 --dry-run", 0, "orders would have 2 partitions warning: Keys move"},
		{"topic grow orders -p 2 --dry-run", 0, "no committed offsets can skip records of the new partitions: billing."},
		{"topic show orders", 0, "groups: audit (0 members), billing (1 member)"},
		{"topic grow orders -p 2", 0, "orders has 2 partitions now warning: Keys move"},
		{"topic delete orders", 0, "deleted orders note: orders held up to 3 records"},
		{"topic delete __consumer_offsets --force", 0, "deleted __consumer_offsets"},
	} {
		user.expect("", step.line, step.status, step.want)
	}

	if errs := errorsOf(t, b, "", "topic grow ledger -p 2"); strings.Contains(errs, "auto.offset.reset") {
		t.Errorf("a broker that prevents the skip gets the warning %q", errs)
	}
}

func TestFiguresOfTopics(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t)
	user := terminal{t, []string{"-b", b.Addr()}}
	b.Topic("orders", 1)
	b.Topic("unused", 2)
	written := time.Now().Add(-time.Hour).Truncate(time.Second)
	cl := assert.Must(kgo.NewClient(kgo.SeedBrokers(b.Addr()), kgo.TransactionalID("shop-1"), kgo.ClientID("shop"),
		kgo.DefaultProduceTopic("orders")))
	defer cl.Close()
	send := func() error {
		return errors.Join(cl.BeginTransaction(), cl.ProduceSync(t.Context(), &kgo.Record{Timestamp: written}).FirstErr())
	}
	for _, end := range []kgo.TransactionEndTry{kgo.TryCommit, kgo.TryAbort, kgo.TryCommit} {
		assert.Equal(t, "error of a transaction", errors.Join(send(), cl.EndTransaction(t.Context(), end)), nil)
	}
	assert.Equal(t, "error of the open transaction", send(), nil)
	user.expect("", "group seek audit -t orders --to 1 --execute", 0, "")

	user.expect("", "topic list", 0, "TOPIC PARTITIONS REPLICAS RECORDS (AT MOST) SIZE NEWEST TIMESTAMP GROUPS orders 1 1 7 ")
	user.expect("", "topic list", 0, " 1 unused 2 1 0 0 B never 0")
	user.expect("", "topic show orders --scan", 0, "from offset 6 on are not counted orders has 2 records")
	user.expect("", "topic show orders --scan --json", 0, `"records": 2`)
	user.expect("", "topic show orders", 0, "producers: shop-1")
	user.expect("", "topic show orders --clients", 0, "classic group audit 0 producer shop, id ")
	user.expect("", "topic show orders --clients --json", 0, `"software": "kgo `)
	user.expect("", "topic show unused", 0, "groups: none producers: none is connected")
	user.expect("", "consume orders --from 1 -n 1", 0, "offset 1 of orders-0 is the marker of a transaction")
	user.expect("", "consume orders --from 2 -n 1 --committed", 0, "offset 2 of orders-0 has no record")

	user.expect(fmt.Sprintf(`{"value":"v","timestamp":%d}`, written.UnixMilli()), "produce unused --jsonl -p 0", 0, "")
	user.expect("", "topic show unused --json", 0, `"newest_timestamp": "`+written.UTC().Format(time.RFC3339))
	var list []topicRow
	assert.Equal(t, "error of decoding", json.Unmarshal([]byte(user.expect("", "topic list --json", 0, "")), &list), nil)
	if r := list[1]; r.Size == nil || *r.Size < 61 || r.LastWrite == nil || !r.LastWrite.Equal(written) || r.GroupsIncomplete {
		t.Errorf("the row is %+v, want the size of a batch, the time %v and all groups", r, written)
	}

	b.Fail(kmsg.ListGroups, kerr.UnknownServerError, 100)
	user.expect("", "topic list", 0, timeCell(written)+" unknown")
	user.expect("", "topic delete unused", 0, "It is unknown which groups read the topic.")
}

func TestReplicasThatAMoveIsAddingDoNotCount(t *testing.T) {
	t.Parallel()
	c := brokertest.StartCluster(t, 3)
	user := terminal{t, []string{"-b", c.Broker(1).Addr()}}
	user.expect("", "topic create orders -p 1 -r 1", 0, "")
	c.Await()
	user.expect("", "cluster balance --topic orders --to 1 --execute", 0, "")
	c.Broker(3).Stop() // The move to this broker cannot end.

	a := kadm.NewClient(assert.Must(kgo.NewClient(kgo.SeedBrokers(c.Broker(1).Addr()))))
	defer a.Close()
	moved := assert.Must(a.AlterPartitionAssignments(t.Context(), kadm.AlterPartitionAssignmentsReq{"orders": {0: {1, 3}}}))
	assert.Equal(t, "error of the move", moved.Error(), nil)
	for !strings.Contains(user.expect("", "topic show orders", 0, ""), " 1,3 ") {
		time.Sleep(20 * time.Millisecond)
	}

	user.expect("", "topic list --json", 0, `"replicas": 1`)
	user.expect("", "topic create copy --like orders --json", 0, `"replicas": 1`)
}

func TestTopicsForAUserWithFewRights(t *testing.T) {
	t.Parallel()
	_, root, sasl := startWithLogins(t)
	root.expect("", "topic create orders -p 1 -c retention.ms=-1", 0, "")
	root.expect("secret\n", "user add ann", 0, "")
	for _, operation := range []string{"write", "delete", "create"} {
		root.expect("", "acl add ann "+operation+" --topic *", 0, "")
	}
	root.expect("", "group seek audit -t orders --to start --execute", 0, "")

	ann := loggedIn(t, sasl, "ann", "secret")
	ann.expect(agedLines(1, 72*time.Hour), "produce orders --jsonl", 0, "it is unknown whether the retention of orders keeps it")
	cells := strings.Fields(strings.Split(ann.expect("", "topic list", 0, ""), "\n")[1])
	assert.Equal(t, "records, size and groups", cells[3]+" "+cells[4]+" "+cells[6], "1 unknown unknown")
	ann.expect("", "topic list --json", 0, `"size": null`)
	ann.expect("", "topic show orders", 0, "groups: unknown, because")
	ann.expect("", "topic show orders", 0, "producers: unknown, because this user lacks Read")
	ann.expect("", "topic create copy --like orders", 1, "needs DescribeConfigs")
	for range 2 { // The first refusal must leave no topic that the second run would fill.
		ann.expect(agedLines(1, 30*24*time.Hour), "produce saved --jsonl", 1, "lacks the permission AlterConfigs on topic saved")
	}
	ann.expect("", "topic delete orders", 0, "1 record (size unknown). It is unknown which groups read the topic.")
}

func TestTrimOfACompactedTopicFollowsItsOwnAdvice(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t)
	user := terminal{t, []string{"-b", b.Addr()}}
	b.Topic("users", 1, "cleanup.policy=compact", "retention.ms=5000")
	user.expect(agedLines(3, 0), "produce users --jsonl", 0, "")
	user.expect("", "config set users retention.bytes=1 --dry-run", 0, "no effect while cleanup.policy")
	before := user.expect("", "config show users", 0, "")

	_, advice, status := typed(t.Context(), nil, "topic trim users --before 2 -b "+b.Addr())
	steps := strings.Split(advice, "\n  gregor ")[1:]
	if status != 1 || len(steps) != 3 {
		t.Fatalf("status %d with %q, want 1 and three steps", status, advice)
	}
	for _, step := range steps {
		user.expect("", step, 0, "")
	}
	assert.Equal(t, "settings afterwards", user.expect("", "config show users", 0, ""), before)

	user.expect("", "consume users --from 1 -n 1", 0, "offset 1 of users-0 was deleted; the partition now starts at offset 2")
	user.expect("", "consume users --from 1 -n 1 --follow", 0, "reading continues at offset 2")
	user.expect("", "consume users --from 9", 0, "does not exist yet; the partition ends at offset 3")
	assert.Equal(t, "messages for an offset that exists", errorsOf(t, b, "", "consume users --from 2"), "")
}

// BenchmarkTopicList compares the list of 10,000 topics, each with a record, with the requests for their offsets alone.
func BenchmarkTopicList(b *testing.B) {
	perRequest := 1000
	if testing.Short() {
		perRequest = 10
	}

	broker := brokertest.Start(b)
	cl := assert.Must(kgo.NewClient(kgo.SeedBrokers(broker.Addr())))
	defer cl.Close()
	a := kadm.NewClient(cl)
	for i := range 10 {
		var names []string
		var records []*kgo.Record
		for j := range perRequest {
			names = append(names, fmt.Sprint("topic-", i, "-", j))
			records = append(records, &kgo.Record{Topic: names[j]})
		}
		assert.Equal(b, "error of creating", assert.Must(a.CreateTopics(b.Context(), 1, 1, nil, names...)).Error(), nil)
		assert.Equal(b, "error of producing", cl.ProduceSync(b.Context(), records...).FirstErr(), nil)
	}

	b.Run("offsets", func(b *testing.B) {
		for b.Loop() {
			fresh := kadm.NewClient(assert.Must(kgo.NewClient(kgo.SeedBrokers(broker.Addr()))))
			assert.Must(usage.Read(b.Context(), fresh, assert.Must(fresh.ListTopics(b.Context()))))
			fresh.Close()
		}
	})
	b.Run("list", func(b *testing.B) {
		for b.Loop() {
			out, errs, status := typed(b.Context(), nil, "topic list -b "+broker.Addr())
			if status != 0 || strings.Contains(out, unknownCell) {
				b.Fatalf("status %d with %d unknown figures: %s", status, strings.Count(out, unknownCell), errs)
			}
		}
	})
}
